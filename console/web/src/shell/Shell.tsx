// The frame around every screen: the navigation, the keys that work everywhere, and the focus after a navigation.

import { type ReactNode, useEffect, useRef, useState } from "react";
import { navigate, to, useAddress } from "../address";
import { useLiveStream } from "../api/live";
import { Announcement } from "../parts/Announcement";
import { useIsPhone } from "../preferences";
import { Jump } from "./Jump";
import { BottomBar, Side, TopBar } from "./Navigation";

const SEARCH_FIELD = "main [data-search] input";

export function Shell({ children }: { children: ReactNode }) {
  const { cluster, screen, rest } = useAddress();
  const isPhone = useIsPhone();
  const main = useRef<HTMLElement>(null);
  const [isJumping, setIsJumping] = useState(false);
  const jump = () => setIsJumping(true);
  useLiveStream(cluster);
  useKeys(setIsJumping);
  useArrival(main, [cluster, screen, ...rest].join("/"));
  return (
    <div className="shell">
      {/* biome-ignore lint/a11y/useValidAnchor: it is a link within the page, which must not add to the history */}
      <a
        className="skip"
        href="#main"
        onClick={(event) => {
          event.preventDefault();
          main.current?.focus();
        }}
      >
        Skip to the content
      </a>
      {isPhone ? <TopBar onJump={jump} /> : <Side onJump={jump} />}
      <main id="main" ref={main} tabIndex={-1}>
        {children}
      </main>
      {isPhone && <BottomBar />}
      {isJumping && <Jump onClose={() => setIsJumping(false)} />}
      <Announcement />
    </div>
  );
}

/** Starts a new page at its top, with the focus in the content, as loading it would. Back keeps its scroll position. */
function useArrival(main: { current: HTMLElement | null }, path: string) {
  const previous = useRef(path);
  const wentBackAt = useRef("");
  useEffect(() => {
    const note = () => {
      wentBackAt.current = location.href;
    };
    addEventListener("popstate", note, { capture: true });
    return () => removeEventListener("popstate", note, { capture: true });
  }, []);
  useEffect(() => {
    if (previous.current === path) return;
    previous.current = path;
    if (wentBackAt.current !== location.href) scrollTo(0, 0);
    wentBackAt.current = "";
    if (!main.current?.contains(document.activeElement)) main.current?.focus({ preventScroll: true });
  }, [main, path]);
}

/** Ctrl-K goes anywhere. `/` goes to the screen's search field, or to that of Messages if it has none. */
function useKeys(setIsJumping: (isJumping: boolean) => void) {
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      if (document.querySelector("dialog[open]") || event.altKey) return;
      const isModified = event.ctrlKey || event.metaKey;
      if (isModified && event.key.toLowerCase() === "k") {
        event.preventDefault();
        setIsJumping(true);
      }
      if (event.key !== "/" || isModified || (event.target as Element).matches("input, textarea, select")) return;
      event.preventDefault();
      const field = document.querySelector<HTMLInputElement>(SEARCH_FIELD);
      if (field) {
        field.focus();
        field.select();
      } else {
        navigate(to("messages"));
        focusWhenMounted(SEARCH_FIELD);
      }
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, [setIsJumping]);
}

/** Gives up after this time, when the screen has failed to load. */
const MOUNT_MS_MAX = 10_000;

function focusWhenMounted(selector: string) {
  const observer = new MutationObserver(() => {
    const element = document.querySelector<HTMLElement>(selector);
    if (!element) return;
    observer.disconnect();
    element.focus();
  });
  observer.observe(document.body, { childList: true, subtree: true });
  setTimeout(() => observer.disconnect(), MOUNT_MS_MAX);
}
