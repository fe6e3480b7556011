// Form fields. Each has a label, and shows its hint or its error below. `onChange` receives the value.

import { type ComponentProps, type KeyboardEvent, type ReactNode, useEffect, useId, useRef, useState } from "react";
import { useParam } from "../address";
import { Icon } from "./Icon";

export interface FieldProps {
  label: string;
  /** Leaves the label to screen readers. */
  hideLabel?: boolean;
  hint?: ReactNode;
  error?: string | null;
  /** `short` suits a number, and `content` a select. Without a width, the field fills the room. */
  width?: "short" | "medium" | "content";
}

type Native<Tag extends "input" | "textarea" | "select"> = Omit<ComponentProps<Tag>, "onChange" | "value" | "width">;
type Value<T = string> = { value: T; onChange: (value: T) => void };

/** Returns the attributes that tie a control to its label and note, the other props, and the frame around it. */
function useField<P extends FieldProps>({ label, hideLabel, hint, error, width, ...rest }: P) {
  const id = useId();
  const note = error || hint;
  const control = { id, "aria-describedby": note ? `${id}-note` : undefined, "aria-invalid": error ? true : undefined };
  const frame = (children: ReactNode) => (
    <div className="field" data-width={width}>
      <label htmlFor={id} className={hideLabel ? "unseen" : undefined}>
        {label}
      </label>
      {children}
      {note && (
        <div id={`${id}-note`} className={error ? "field-note field-error" : "field-note"}>
          {error && <Icon name="look" />}
          <span>{note}</span>
        </div>
      )}
    </div>
  );
  return { control, rest, frame };
}

const VERBATIM = { autoComplete: "off", autoCapitalize: "off", autoCorrect: "off", spellCheck: false } as const;

export interface TextFieldProps extends FieldProps, Value, Native<"input"> {
  /** For names, keys and expressions. */
  mono?: boolean;
  /** The one field of a screen that `/` focuses. `large` is for a screen that consists of its question. */
  search?: boolean | "large";
  /** Values to offer below the field. The caller narrows them to what was typed. */
  suggestions?: readonly string[];
}

export function TextField(props: TextFieldProps) {
  const { control, rest, frame } = useField(props);
  const { mono, search, suggestions, onChange, onKeyDown, onBlur, ...native } = rest;
  const [isOpen, setIsOpen] = useState(false);
  const offered = (isOpen && suggestions?.filter((one) => one !== props.value).slice(0, 8)) || [];
  const pick = (value: string) => {
    onChange(value);
    setIsOpen(false);
  };
  const list = useListbox(offered, pick, -1);
  const onKey = (event: KeyboardEvent<HTMLInputElement>) => {
    if (event.key === "Escape" && 0 < offered.length) event.preventDefault();
    list.onKeyDown(event);
    if (event.key === "ArrowDown") setIsOpen(true);
    if (event.key === "Escape" || event.key === "Enter") setIsOpen(false);
    if (!event.defaultPrevented) onKeyDown?.(event);
  };
  return frame(
    <div className="control" data-search={search || undefined}>
      {search && <Icon name="search" />}
      <input
        className={mono ? "input name" : "input"}
        {...VERBATIM}
        {...native}
        {...control}
        {...(suggestions && list.input)}
        onChange={(event) => {
          setIsOpen(true);
          list.reset();
          onChange(event.target.value);
        }}
        onKeyDown={onKey}
        onBlur={(event) => {
          setIsOpen(false);
          onBlur?.(event);
        }}
      />
      {search && <kbd>/</kbd>}
      {0 < offered.length && (
        <div className="options suggestions" role="listbox" id={list.id} aria-label="Suggestions">
          {offered.map((one, index) => (
            <div key={one} className="name" {...list.option(one, index)}>
              {one}
            </div>
          ))}
        </div>
      )}
    </div>,
  );
}

/** The keys and attributes of ARIA's combobox pattern, in which the focus stays in the input. */
export function useListbox<T>(options: readonly T[], pick: (option: T) => void, initial: number) {
  const id = useId();
  const [wanted, setActive] = useState(initial);
  const active = Math.min(wanted, options.length - 1);
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const option = options[active];
    if (step && 0 < options.length) {
      const next = (Math.max(active, -step) + step + options.length) % options.length;
      setActive(active === 0 && step === -1 ? options.length - 1 : next);
      event.preventDefault();
    } else if (event.key === "Enter" && option !== undefined) {
      pick(option);
      event.preventDefault();
    }
  };
  useEffect(() => {
    document.getElementById(`${id}-${active}`)?.scrollIntoView({ block: "nearest" });
  }, [id, active]);
  const input = {
    role: "combobox",
    "aria-autocomplete": "list",
    "aria-expanded": 0 < options.length,
    "aria-controls": 0 < options.length ? id : undefined,
    "aria-activedescendant": 0 <= active ? `${id}-${active}` : undefined,
  } as const;
  const option = (value: T, index: number) => ({
    id: `${id}-${index}`,
    role: "option",
    "aria-selected": index === active,
    onMouseDown: (event: { preventDefault(): void }) => event.preventDefault(),
    onClick: () => pick(value),
  });
  return { id, input, option, onKeyDown, reset: () => setActive(initial) };
}

/** Several lines of code or data. */
export function TextArea(props: FieldProps & Value & Native<"textarea">) {
  const { control, rest, frame } = useField(props);
  const { onChange, ...native } = rest;
  return frame(
    <textarea
      className="input name"
      rows={6}
      {...VERBATIM}
      {...native}
      {...control}
      onChange={(event) => onChange(event.target.value)}
    />,
  );
}

export type Option<T extends string> = T | { value: T; label: string };
type Options<T extends string> = Value<T> & { options: readonly Option<NoInfer<T>>[] };

function labelled<T extends string>(option: Option<T>) {
  return typeof option === "string" ? { value: option, label: option } : option;
}

/** One of many. */
export function Select<T extends string>(props: FieldProps & Options<T> & Native<"select">) {
  const { control, rest, frame } = useField(props);
  const { options, onChange, ...native } = rest;
  return frame(
    <div className="control select">
      <select className="input" {...native} {...control} onChange={(event) => onChange(event.target.value as T)}>
        {options.map(labelled).map(({ value, label }) => (
          <option key={value} value={value}>
            {label}
          </option>
        ))}
      </select>
      <Icon name="chevron" />
    </div>,
  );
}

/** One of two to five, all in sight. They are radio buttons. */
export function Choice<T extends string>(props: { label: string; hideLabel?: boolean } & Options<T>) {
  const name = useId();
  return (
    <fieldset className="field choice">
      <legend className={props.hideLabel ? "unseen" : undefined}>{props.label}</legend>
      <div>
        {props.options.map(labelled).map(({ value, label }) => (
          <label key={value}>
            <input type="radio" name={name} checked={value === props.value} onChange={() => props.onChange(value)} />
            {label}
          </label>
        ))}
      </div>
    </fieldset>
  );
}

export interface CheckboxProps {
  label: ReactNode;
  hideLabel?: boolean;
  checked: boolean;
  onChange: (checked: boolean) => void;
  disabled?: boolean;
}

export function Checkbox({ label, hideLabel, onChange, ...native }: CheckboxProps) {
  return (
    <label className="checkbox">
      <input type="checkbox" {...native} onChange={(event) => onChange(event.target.checked)} />
      <span className={hideLabel ? "unseen" : undefined}>{label}</span>
    </label>
  );
}

/** A list's filter. It lives in the address as `?filter=`, where `useWindow` reads it, and Back undoes it. */
export function Filter({ label, param = "filter" }: { label: string; param?: string }) {
  const [value, set] = useParam(param);
  // One visit to the field is one step of the history, not one step for each key.
  const isEditing = useRef(false);
  return (
    <TextField
      search
      hideLabel
      type="search"
      width="medium"
      label={label}
      placeholder={label}
      value={value}
      onChange={(next) => {
        set(next, { replace: isEditing.current && value !== "" });
        isEditing.current = true;
      }}
      onBlur={() => {
        isEditing.current = false;
      }}
    />
  );
}

/** Returns a value once it has stopped changing, so that typing sends one request and not one for each key. */
export function useSettled<T>(value: T, milliseconds = 150): T {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), milliseconds);
    return () => clearTimeout(timer);
  }, [value, milliseconds]);
  return settled;
}
