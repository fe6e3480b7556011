// The few drawings of the console. They are SVG because the fonts have no shapes or arrows.

const OUTLINES = {
  arrow: "M2.5 8h11M9.5 4l4 4-4 4",
  up: "M8 13V3M4 7l4-4 4 4",
  down: "M8 3v10M4 9l4 4 4-4",
  chevron: "M4 6l4 4 4-4",
  close: "M3.5 3.5l9 9M12.5 3.5l-9 9",
  search: "M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9zM10.5 10.5l3.5 3.5",
  lock: "M3.5 7.5h9v6h-9zM5.5 7.5V5a2.5 2.5 0 0 1 5 0v2.5",
  unknown: "M8 3.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9z",
  working: "M8 3.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9z",
} as const;

const SOLIDS = {
  "act-now": "M3.5 3.5h9v9h-9z",
  look: "M8 2.5l5.75 10H2.25z",
  note: "M8 6a2 2 0 1 0 0 4 2 2 0 0 0 0-4z",
  working: "M8 8V3.5A4.5 4.5 0 0 1 12.5 8z",
  house: "M8 1l7 6.2V15h-5v-3.5a2 2 0 0 0-4 0V15H1V7.2l2-1.77V2h2v1.66z",
} as const;

export type IconName = keyof typeof OUTLINES | keyof typeof SOLIDS;

/** A decoration beside a word. Screen readers skip it. */
export function Icon({ name }: { name: IconName }) {
  const outline = (OUTLINES as Record<string, string>)[name];
  const solid = (SOLIDS as Record<string, string>)[name];
  return (
    <svg className="icon" viewBox="0 0 16 16" aria-hidden="true">
      {outline && <path d={outline} fill="none" stroke="currentColor" strokeWidth="1.5" strokeLinejoin="round" />}
      {solid && <path d={solid} fill="currentColor" />}
    </svg>
  );
}
