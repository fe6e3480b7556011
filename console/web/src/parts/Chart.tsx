// Lines over time, and bars for shares. Lines carry their label at their end; there is no legend.

import { type KeyboardEvent, type PointerEvent, type ReactNode, useLayoutEffect, useRef, useState } from "react";
import { formatNumber, formatTime, type Instant, timeFields, toMillis } from "../format";
import { useZone } from "../preferences";
import type { State } from "./Sentence";

/** Values at equal steps of time. Null is a gap. */
export type Values = readonly (number | null)[];

function highest(values: Values) {
  return values.reduce<number>((most, value) => Math.max(most, value ?? 0), 0);
}

/** Returns an SVG path through the values. A value between two gaps is drawn as a dot. */
function path(values: Values, x: (index: number) => number, y: (value: number) => number) {
  const point = (value: number, index: number) => `${x(index).toFixed(1)} ${y(value).toFixed(1)}`;
  return values
    .map((value, index) =>
      value == null ? "" : values[index - 1] == null ? `M${point(value, index)}h0` : `L${point(value, index)}`,
    )
    .join("");
}

/** Returns the shape between the values and zero. */
function area(values: Values, x: (index: number) => number, y: (value: number) => number) {
  return path(values, x, y).replace(/M[^M]+/g, (run) => `${run}V${y(0)}H${run.slice(1, run.indexOf(" "))}z`);
}

export interface SparklineProps {
  values: Values;
  label: string;
  width?: number;
  /** The least value at the top edge. It keeps harmless jitter from filling the whole height. */
  topMin?: number;
}

/** A line the size of a word, from zero to its highest value. The label says what it shows. */
export function Sparkline({ values, label, width = 96, topMin = 0 }: SparklineProps) {
  const top = Math.max(topMin, highest(values)) || 1;
  const x = (index: number) => 2 + ((width - 5) * (index + 1)) / values.length;
  const y = (value: number) => 17 - (14 * value) / top;
  const last = values.findLastIndex((value) => value != null);
  return (
    <svg className="sparkline" width={width} height="20" role="img" aria-label={label}>
      <path className="sparkline-base" d={`M2 17H${width - 3}`} />
      <path d={path(values, x, y)} />
      {0 <= last && <circle cx={x(last)} cy={y(values[last] ?? 0)} r="2" />}
    </svg>
  );
}

export interface ChartProps {
  /** The chart's name for screen readers. Put a visible title in a `Section`. */
  label: string;
  /** The time of the first value, and the time between two values. */
  start: Instant;
  stepMs: number;
  /** At most four; a fifth is drawn dashed, for "others". */
  lines: readonly { label: string; values: Values }[];
  /** Writes a value with its unit, such as `formatByteRate`. */
  format?: (value: number) => string;
  /** Places the ticks at round sizes or round durations (of values in milliseconds). */
  scale?: "count" | "bytes" | "duration";
  height?: number;
  /** Called with the time, in milliseconds, that was clicked or chosen with the arrow keys and Enter. */
  onPick?: (at: number) => void;
}

const SECONDS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200, 86_400];

/** Returns the least round step that is at least `least`. */
function roundStep(least: number, scale: ChartProps["scale"]): number {
  if (scale === "duration") {
    return (SECONDS.find((step) => least <= step * 1000) ?? roundStep(least / 864e5, "count") * 86_400) * 1000;
  }
  const unit = scale === "bytes" ? 1024 ** Math.max(0, Math.floor(Math.log2(least) / 10)) : 1;
  const power = 10 ** Math.floor(Math.log10(least / unit));
  const step = ([1, 2, 5].find((factor) => least <= factor * power * unit) ?? 10) * power;
  return (scale === "bytes" && step === 1000 ? 1024 : step) * unit;
}

function useWidth() {
  const ref = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const measure = () => setWidth(ref.current?.clientWidth ?? 0);
    const observer = new ResizeObserver(measure);
    if (ref.current) observer.observe(ref.current);
    measure();
    return () => observer.disconnect();
  }, []);
  return [ref, width] as const;
}

const CHARACTER_WIDTH = 7;
const LABEL_WIDTH = 80;
const LABEL_HEIGHT = 40;

export function Chart({ label, start, stepMs, lines, format = formatNumber, scale, height = 184, onPick }: ChartProps) {
  useZone();
  const [ref, width] = useWidth();
  const [pointed, setPointed] = useState<number>();
  const last = Math.max(1, ...lines.map(({ values }) => values.length - 1));
  const most = Math.max(0, ...lines.map(({ values }) => highest(values)));
  const step = roundStep(Math.max(most / 3, most === 0 || scale === "bytes" ? 1 : 0.1), scale);
  const steps = Math.max(1, Math.ceil(most / step));
  const ticks = Array.from({ length: steps + 1 }, (_, tick) => ({
    value: tick * step,
    text: tick ? format(tick * step) : "0",
  }));
  const left = 10 + Math.max(...ticks.map(({ text }) => text.length)) * CHARACTER_WIDTH;
  const [right, bottom] = [Math.max(1, width - left - LABEL_WIDTH), height - 24];
  const x = (index: number) => (right * index) / last;
  const y = (value: number) => bottom - ((bottom - 12) * value) / (step * steps);
  const at = (index: number) => toMillis(start) + index * stepMs;
  const under = ({ clientX, currentTarget }: Pick<PointerEvent, "clientX" | "currentTarget">) =>
    Math.max(
      0,
      Math.min(last, Math.round(((clientX - currentTarget.getBoundingClientRect().left - left) / right) * last)),
    );
  const onKeyDown = (event: KeyboardEvent) => {
    const move = { ArrowLeft: -1, ArrowRight: 1, PageDown: -10, PageUp: 10, Home: -last, End: last }[event.key];
    if (event.key === "Enter") onPick?.(at(pointed ?? last));
    if (!move) return;
    event.preventDefault();
    setPointed(Math.max(0, Math.min(last, (pointed ?? last) + move)));
  };
  const readings = lines.map(({ label, values }, line) => {
    const latest = values.findLast((value) => value != null);
    const value = pointed === undefined ? latest : values[pointed];
    return { line, label, value, text: value == null ? "no data" : format(value), y: y(latest ?? 0) };
  });
  return (
    <div
      ref={ref}
      className="chart"
      data-picks={onPick ? true : undefined}
      style={{ height }}
      role="slider"
      tabIndex={0}
      aria-label={label}
      aria-valuemin={0}
      aria-valuemax={last}
      aria-valuenow={pointed ?? last}
      aria-valuetext={`${formatTime(at(pointed ?? last))}: ${readings.map((one) => `${one.label} ${one.text}`).join(", ")}`}
      onPointerMove={(event) => setPointed(under(event))}
      onPointerLeave={() => setPointed(undefined)}
      onBlur={() => setPointed(undefined)}
      onClick={(event) => onPick?.(at(under(event)))}
      onKeyDown={onKeyDown}
    >
      <svg width={width} height={height} viewBox={`${-left} 0 ${width} ${height}`} aria-hidden="true">
        {ticks.map(({ value, text }) => (
          <g key={value}>
            <path className={value ? "chart-rule" : "chart-base"} d={`M0 ${Math.round(y(value)) + 0.5}H${right}`} />
            <text x={-8} y={y(value) + 4.5} textAnchor="end">
              {text}
            </text>
          </g>
        ))}
        <path className="chart-area" data-line={0} d={area(lines[0]?.values ?? [], x, y)} />
        {lines
          .map(({ label, values }, line) => (
            <path key={label} className="chart-line" data-line={line} d={path(values, x, y)} />
          ))
          .reverse()}
        <TimeAxis
          from={at(0)}
          until={at(last)}
          right={right}
          bottom={bottom}
          pointed={pointed === undefined ? undefined : at(pointed)}
        />
        <Labels readings={readings} right={right} bottom={bottom} />
        {pointed !== undefined &&
          readings.map(
            ({ line, value }) =>
              value != null && <circle key={line} data-line={line} cx={x(pointed)} cy={y(value)} r="3" />,
          )}
      </svg>
    </div>
  );
}

type Reading = { line: number; label: string; text: string; y: number };

/** The labels at the ends of the lines. Those that would overlap are moved apart. */
function Labels({ readings, right, bottom }: { readings: Reading[]; right: number; bottom: number }) {
  let y = bottom - 16 + LABEL_HEIGHT;
  const upwards = readings.toReversed().sort((a, b) => b.y - a.y);
  return upwards.map(({ line, label, text, y: wanted }, place) => {
    y = Math.max(16 + (upwards.length - 1 - place) * LABEL_HEIGHT, Math.min(wanted, y - LABEL_HEIGHT));
    return (
      <g key={line} data-line={line}>
        <path className="chart-line" d={`M${right + 9} ${y - 8}h8`} />
        <text x={right + 22} y={y - 4}>
          {label}
        </text>
        <text className="chart-value" x={right + 8} y={y + 12}>
          {text}
        </text>
      </g>
    );
  });
}

function TimeAxis(props: { from: number; until: number; right: number; bottom: number; pointed?: number }) {
  const { from, until, right, bottom, pointed } = props;
  const x = (at: number) => (right * (at - from)) / (until - from);
  if (pointed !== undefined) {
    return (
      <>
        <path className="chart-base" d={`M${Math.round(x(pointed)) + 0.5} 16V${bottom + 4}`} />
        <text className="chart-value" x={Math.max(16, x(pointed))} y={bottom + 19} textAnchor="middle">
          {formatTime(pointed)}
        </text>
      </>
    );
  }
  const step = roundStep((until - from) / Math.max(1, right / 72), "duration");
  const ticks = [];
  for (let at = Math.ceil(from / step) * step; at <= until; at += step) ticks.push(at);
  return (
    <g>
      {ticks
        .filter((at) => x(at) < right - 24)
        .map((at) => (
          <g key={at}>
            <path className="chart-base" d={`M${Math.round(x(at)) + 0.5} ${bottom}v4`} />
            <text x={x(at)} y={bottom + 19} textAnchor="middle">
              {timeFields(at)?.[step < 60_000 ? "second" : "minute"]}
            </text>
          </g>
        ))}
      <text x={right + 8} y={bottom + 19}>
        {timeFields(until)?.zone}
      </text>
    </g>
  );
}

function Bar({ fraction }: { fraction: number }) {
  return <span style={{ width: `${Math.max(0, Math.min(1, fraction)) * 100}%` }} />;
}

/** How far a task has come, from 0 to 1, or null if that is not known. The children say it in words. */
export function Progress({ label, value, children }: { label: string; value: number | null; children?: ReactNode }) {
  const percent = value === null ? undefined : Math.round(value * 100);
  return (
    <div className="stack gap-8">
      <div className="progress" role="progressbar" aria-label={label} aria-valuenow={percent}>
        <Bar fraction={value ?? 0.2} />
      </div>
      {children && <div className="soft small">{children}</div>}
    </div>
  );
}

/** How full something is, from 0 to 1, as a short bar before the children, which must say it in words. */
export function Meter({ value, state, children }: { value: number; state?: State; children: ReactNode }) {
  return (
    <span className="meter" data-state={state}>
      <span className="meter-bar" aria-hidden="true">
        <Bar fraction={value} />
      </span>
      <span>{children}</span>
    </span>
  );
}
