// Buttons. One that the visitor may not use stays visible and says why.

import { type ComponentProps, type ReactNode, useEffect, useId, useState } from "react";
import type { Refusal } from "../api/types/shared";
import { Icon } from "./Icon";
import { Link } from "./Link";

export interface ButtonProps extends ComponentProps<"button"> {
  /** `primary`: at most one in sight. `danger`: only inside a dialog. `quiet`: looks like a link, for rows. */
  kind?: "plain" | "primary" | "danger" | "quiet";
  small?: boolean;
  /** Why the visitor cannot do this, as the server's refusal or a sentence that names the missing right. */
  forbidden?: string | Refusal | null;
  /** The action is under way. Further clicks are ignored, and the button keeps the focus. */
  busy?: boolean;
  /** Makes the button a link to this address. */
  to?: string;
}

export function Button({ kind = "plain", small, forbidden, busy, to, children, onClick, ...rest }: ButtonProps) {
  const look = { className: "button", "data-kind": kind, "data-small": small || undefined };
  if (forbidden) {
    return (
      <Forbidden
        look={look}
        label={rest["aria-label"]}
        reason={typeof forbidden === "string" ? forbidden : `${forbidden.reason} ${forbidden.remedy}`}
      >
        {children}
      </Forbidden>
    );
  }
  if (to !== undefined) {
    return (
      <Link to={to} aria-label={rest["aria-label"]} {...look}>
        {children}
      </Link>
    );
  }
  return (
    <button
      type="button"
      {...look}
      {...rest}
      aria-busy={busy || undefined}
      onClick={busy ? (event) => event.preventDefault() : onClick}
    >
      {children}
    </button>
  );
}

/** The reason opens on a click or a tap, since a phone has no hover. Screen readers get it as the description. */
function Forbidden(props: { look: object; label?: string; reason: string; children: ReactNode }) {
  const id = useId();
  return (
    <>
      <button
        type="button"
        {...props.look}
        data-forbidden
        aria-label={props.label}
        aria-describedby={id}
        title={props.reason}
        popoverTarget={id}
      >
        <Icon name="lock" />
        {props.children}
      </button>
      <span id={id} popover="auto" role="note" className="popover reason">
        {props.reason}
      </span>
    </>
  );
}

/** Copies text, and says so for two seconds. */
export function CopyButton({ text, children = "Copy", ...rest }: { text: string } & ButtonProps) {
  const [outcome, setOutcome] = useState<string>();
  useEffect(() => {
    if (!outcome) return;
    const timer = setTimeout(() => setOutcome(undefined), 2000);
    return () => clearTimeout(timer);
  }, [outcome]);
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text);
      setOutcome("Copied");
    } catch {
      setOutcome("The browser refused to copy");
    }
  };
  return (
    <Button kind="quiet" small {...rest} onClick={copy}>
      <span aria-live="polite">{outcome ?? children}</span>
    </Button>
  );
}
