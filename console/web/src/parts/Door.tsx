// The frame of pages outside the shell, such as the login.

import { type ReactNode, useEffect } from "react";
import { Icon } from "./Icon";

/** The house and the name. */
export function Wordmark() {
  return (
    <span className="wordmark">
      <Icon name="house" />
      Ottla
    </span>
  );
}

/** One narrow column below the wordmark. The title is for the tab and for screen readers. */
export function Door({ title, wide, children }: { title: string; wide?: boolean; children: ReactNode }) {
  useEffect(() => {
    document.title = `${title} · Ottla`;
  }, [title]);
  return (
    <main className="door" data-wide={wide || undefined}>
      <Wordmark />
      <div className="stack gap-24">
        <h1 className="unseen">{title}</h1>
        {children}
      </div>
    </main>
  );
}
