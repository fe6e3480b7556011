// A modal dialog. The browser's own element traps the focus, makes the page inert and closes on Escape.

import { type ReactNode, useId, useLayoutEffect, useRef } from "react";
import { createPortal } from "react-dom";
import { Icon } from "./Icon";

export interface DialogProps {
  title: string;
  onClose: () => void;
  /** For dialogs that hold a table. */
  wide?: boolean;
  /** The buttons, the main one last. */
  footer?: ReactNode;
  /** Called for a submit button and for Enter in a field. */
  onSubmit?: () => void;
  children: ReactNode;
}

/** Opens a `<dialog>` while the component is mounted, and returns the focus to where it was. */
export function useModal(onClose: () => void) {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = ref.current;
    const opener = document.activeElement as HTMLElement | null;
    dialog?.showModal();
    const first = (selector: string) => dialog?.querySelector<HTMLElement>(selector);
    (first("[data-first]") ?? first("input:not([type=radio]), input:checked, textarea, select"))?.focus();
    return () => {
      dialog?.close();
      // The action may have removed the button that opened the dialog.
      queueMicrotask(() => {
        if (document.querySelector("dialog[open]")) return;
        if (opener?.isConnected) opener.focus({ preventScroll: true });
        else document.querySelector("main")?.focus({ preventScroll: true });
      });
    };
  }, []);
  // React passes events up through portals, so a dialog inside a row or a form must stop them.
  const stop = (event: { stopPropagation(): void }) => event.stopPropagation();
  const close = (event: { stopPropagation(): void }) => {
    stop(event);
    if (!ref.current?.open) onClose();
  };
  return { ref, onClose: close, onClick: stop, onKeyDown: stop, onSubmit: stop };
}

/** Open while it is mounted: `{isOpen && <Dialog …/>}`. Its first field gets the focus, or the one with `data-first`. */
export function Dialog({ title, onClose, wide, footer, onSubmit, children }: DialogProps) {
  const id = useId();
  return createPortal(
    <dialog {...useModal(onClose)} className="dialog" data-wide={wide || undefined} aria-labelledby={id}>
      <form
        noValidate
        onSubmit={(event) => {
          event.preventDefault();
          onSubmit?.();
        }}
      >
        <div className="dialog-head">
          <h2 id={id}>{title}</h2>
          <button type="button" className="dialog-close" aria-label="Close" onClick={onClose}>
            <Icon name="close" />
          </button>
        </div>
        <div className="dialog-body stack gap-16">{children}</div>
        {footer && <div className="dialog-foot row gap-8">{footer}</div>}
      </form>
    </dialog>,
    document.body,
  );
}
