// The frame of a screen, and the few ways to arrange things in it. Parts have no outer margins; these give the gaps.

import { type ReactNode, useEffect, useId } from "react";
import { useAddress } from "../address";
import { AsOf, Outage } from "./AsOf";
import { Link } from "./Link";

export interface PageProps {
  /** The screen's name, or the name of the topic, group or other thing that the page shows. */
  title: string;
  /** The list that the thing belongs to. With a parent, the title is set as a name. */
  parent?: { label: string; to: string };
  children: ReactNode;
}

/** The root of every screen: the running head, then the children, 40 px apart. */
export function Page({ title, parent, children }: PageProps) {
  const { cluster } = useAddress();
  useEffect(() => {
    document.title = [title, cluster, "Ottla"].filter(Boolean).join(" · ");
  }, [title, cluster]);
  return (
    <div className="page">
      <div className="running-head">
        <div className="trail">
          {parent && (
            <>
              <Link to={parent.to}>{parent.label}</Link>
              <span aria-hidden="true">/</span>
            </>
          )}
          <h1 className={parent && "name"}>{title}</h1>
        </div>
        {cluster && <AsOf />}
      </div>
      {cluster && <Outage />}
      {children}
    </div>
  );
}

export interface SectionProps {
  title: string;
  /** A few quiet words beside the title, such as a count or a period. */
  note?: ReactNode;
  /** Buttons, links or a filter, at the right of the title. */
  actions?: ReactNode;
  children: ReactNode;
}

/** A titled part of a page. */
export function Section({ title, note, actions, children }: SectionProps) {
  const id = useId();
  return (
    <section className="section" aria-labelledby={id}>
      <div className="section-head">
        <h2 id={id} className={note ? undefined : "last-of-title"}>
          {title}
        </h2>
        {note && <span className="soft small last-of-title">{note}</span>}
        {actions && <div className="row gap-8 section-actions">{actions}</div>}
      </div>
      {children}
    </section>
  );
}

type Gap = 4 | 8 | 12 | 16 | 24 | 40;

/** Children below each other. */
export function Stack({ gap = 16, children }: { gap?: Gap; children: ReactNode }) {
  return <div className={`stack gap-${gap}`}>{children}</div>;
}

export interface RowProps {
  gap?: Gap;
  /** Use `end` for labelled fields beside a button. */
  align?: "center" | "baseline" | "start" | "end";
  /** Pushes the last child to the right. */
  spread?: boolean;
  children: ReactNode;
}

/** Children beside each other. They wrap where there is no room. */
export function Row({ gap = 8, align = "center", spread, children }: RowProps) {
  return <div className={`row gap-${gap} align-${align}${spread ? " spread" : ""}`}>{children}</div>;
}

/** Two columns: equal, or 2:3 with `wide="last"`. One column where there is no room. */
export function Columns({ wide, children }: { wide?: "last"; children: ReactNode }) {
  return (
    <div className="columns" data-wide={wide}>
      {children}
    </div>
  );
}

/** A paragraph of at most 68 characters a line. */
export function Text({ soft, small, children }: { soft?: boolean; small?: boolean; children: ReactNode }) {
  return <p className={`text${soft ? " soft" : ""}${small ? " small" : ""}`}>{children}</p>;
}

/** A line that opens to show more. */
export function Details({ summary, open, children }: { summary: ReactNode; open?: boolean; children: ReactNode }) {
  return (
    <details className="details" open={open}>
      <summary>{summary}</summary>
      <div className="stack gap-8">{children}</div>
    </details>
  );
}
