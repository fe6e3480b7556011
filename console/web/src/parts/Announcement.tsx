// Confirms that an action succeeded. Failures never come here: they stay in the dialog or on the page.

import { type ReactNode, useEffect, useState } from "react";
import { Icon } from "./Icon";

/** Long enough to read a sentence twice and to reach its link. Changes keeps the record. */
const SHOWN_MS = 15_000;

let show: (content: ReactNode) => void = () => {};

/** Shows a confirmation at the foot of the page, and has screen readers say it. */
export function announce(content: ReactNode) {
  show(content);
}

export function Announcement() {
  const [content, setContent] = useState<ReactNode>();
  useEffect(() => {
    show = setContent;
    const timer = content ? setTimeout(() => setContent(undefined), SHOWN_MS) : undefined;
    return () => clearTimeout(timer);
  }, [content]);
  return (
    <div role="status" data-testid="announcement">
      {content && (
        <div className="announcement">
          <div>{content}</div>
          <button type="button" className="dialog-close" aria-label="Dismiss" onClick={() => setContent(undefined)}>
            <Icon name="close" />
          </button>
        </div>
      )}
    </div>
  );
}
