// Links within the console, and tabs, which are links so that each has an address.

import type { ComponentProps, MouseEvent, ReactNode } from "react";
import { navigate, useParams, withParams } from "../address";
import { formatCount, type Numeric } from "../format";

/** A link to an address from `to(...)` or `withParams(...)`. A modified click opens a tab as usual. */
export function Link({ to, onClick, ...rest }: { to: string } & Omit<ComponentProps<"a">, "href">) {
  const follow = (event: MouseEvent<HTMLAnchorElement>) => {
    onClick?.(event);
    if (event.defaultPrevented || event.button || event.metaKey || event.ctrlKey || event.shiftKey || event.altKey)
      return;
    event.preventDefault();
    navigate(to);
  };
  return <a href={to} onClick={follow} {...rest} />;
}

export interface Tab {
  id: string;
  label: string;
  count?: Numeric | null;
  content: ReactNode;
}

/** Shows the tab that `?tab=` names, or the first. Only that tab's content is mounted. */
export function Tabs({ label, tabs, param = "tab" }: { label: string; tabs: Tab[]; param?: string }) {
  const id = useParams()[param];
  const open = tabs.find((tab) => tab.id === id) ?? tabs[0];
  return (
    <div className="tabs">
      <nav aria-label={label}>
        {tabs.map((tab, index) => (
          <Link
            key={tab.id}
            to={withParams({ [param]: index === 0 ? null : tab.id, sort: null, filter: null })}
            aria-current={tab === open ? "true" : undefined}
          >
            {tab.label}
            {tab.count != null && <span className="tab-count"> {formatCount(tab.count)}</span>}
          </Link>
        ))}
      </nav>
      <div key={open?.id} className="stack gap-24">
        {open?.content}
      </div>
    </div>
  );
}
