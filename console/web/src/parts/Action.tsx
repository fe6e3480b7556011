// An action: a dialog that previews the change while its form is filled, and then applies it.
//
// It speaks the protocol of `console/cluster/src/action.rs`. The visitor can only apply the preview that is shown.

import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import type { Path } from "../address";
import { apiUrl, type Failure, post, problemOf } from "../api/client";
import { refresh } from "../api/query";
import type { Outcome, Preview, Problem as ProblemShape } from "../api/types/shared";
import { announce } from "./Announcement";
import { Button, type ButtonProps, CopyButton } from "./Button";
import { Code, Command } from "./Code";
import { Dialog } from "./Dialog";
import { TextField, useSettled } from "./Field";
import { Notice } from "./Sentence";
import { Loading, Problem } from "./Status";

export interface ActionDialogProps<Details> {
  /** The words on the button that applies: "Move offsets", never "OK". */
  label: string;
  /** The dialog's title. By default it is the label, or the preview's title if there are no fields. */
  title?: string;
  /** The action's route. */
  path: Path;
  /** The action's input, or null while the form is incomplete. Each change is previewed. */
  input: unknown;
  /** Makes the button red, and keeps Enter from pressing it. A preview that asks for a confirmation does so too. */
  danger?: boolean;
  /** Keeps the button disabled, although the preview allows the change. */
  isHeld?: boolean;
  wide?: boolean;
  /** The fields. As a function, it gets `errorOf(field)`, whose result belongs in that field's `error`. */
  children?: ReactNode | ((errorOf: (field: string) => string | undefined) => ReactNode);
  /** Renders a verdict on the input, above the consequences. It stands in for a refusal whose reason is its summary. */
  verdict?: (details: Details) => { summary: string; content: ReactNode };
  /** Renders the preview's own data, such as a table of before and after. */
  details?: (details: Details) => ReactNode;
  /** Called after the change, before the page is read again. Navigate here if the page's subject is gone. */
  onDone?: (outcome: Outcome<Details>) => void;
  onClose: () => void;
}

/** A refusal may end by itself, as when the last member leaves a group, so it is checked again at this pace. */
const REFUSED_MS = 1000;

/** Open while it is mounted. After the change it closes, announces the result and refreshes the page. */
export function ActionDialog<Details = null>(props: ActionDialogProps<Details>) {
  const { label, title, path, input, wide, children, verdict, details, onDone, onClose } = props;
  const wanted = JSON.stringify(input ?? null);
  const settled = useSettled(wanted);
  const [confirmation, setConfirmation] = useState("");
  const [isApplying, setIsApplying] = useState(false);
  const [failed, setFailed] = useState<{ input: string; problem: ProblemShape }>();
  const query = useQuery<Outcome<Details>, Failure>({
    queryKey: [apiUrl(path), "preview", settled],
    queryFn: ({ signal }) => post(path, { step: "preview", input: JSON.parse(settled) }, signal),
    enabled: settled !== "null" && !isApplying,
    gcTime: 0,
    staleTime: Number.POSITIVE_INFINITY,
    meta: { isPreview: true },
    placeholderData: keepPreviousData,
    refetchInterval: ({ state }) => (state.data?.preview.refusal ? REFUSED_MS : false),
  });
  const outcome = wanted === "null" || query.error ? undefined : query.data;
  const preview = outcome?.preview;
  const danger = props.danger || Boolean(preview?.confirmation);
  const isCurrent = wanted === settled && !query.isPlaceholderData;
  const isConfirmed = (preview?.confirmation ?? confirmation) === confirmation;
  const isReady = isCurrent && preview && !preview.refusal && isConfirmed && !props.isHeld;
  const problem = failed?.input === wanted ? failed.problem : wanted === "null" ? undefined : query.error?.problem;

  const apply = async () => {
    if (!isReady || isApplying) return;
    setIsApplying(true);
    const basis = preview?.basis;
    try {
      const done = await post<Outcome<Details>>(path, {
        step: "apply",
        input,
        confirmation,
        basis,
        seal: outcome?.seal,
      });
      onClose();
      onDone?.(done);
      announce(done.done);
      // The page that `onDone` leaves must be gone first, or it would ask for what was just deleted.
      setTimeout(refresh);
    } catch (error) {
      const problem = problemOf(error);
      if (problem.errorName === "PREVIEW_CHANGED") {
        await query.refetch();
        setConfirmation("");
      }
      setFailed({ input: wanted, problem });
      setIsApplying(false);
      // The visitor may have closed the dialog while waiting.
      if (!document.querySelector("dialog[open]")) announce(<Problem error={error} />);
    }
  };

  let isBesideField = false;
  const errorOf = (field: string) => {
    if (problem?.field !== field) return undefined;
    isBesideField = true;
    return `${problem.answer} ${problem.remedy}`;
  };
  const fields = typeof children === "function" ? children(errorOf) : children;
  const footer = (
    <>
      <Button onClick={onClose}>{preview?.refusal ? "Close" : "Cancel"}</Button>
      {preview?.refusal && preview.yaml ? (
        <CopyButton text={preview.yaml} kind="primary" small={false}>
          Copy the change
        </CopyButton>
      ) : danger ? (
        <Button kind="danger" disabled={!isReady} busy={isApplying} onClick={apply}>
          {label}
        </Button>
      ) : (
        <Button kind="primary" type="submit" disabled={!isReady} busy={isApplying}>
          {label}
        </Button>
      )}
    </>
  );
  const heading = title ?? (children ? label : (preview?.title ?? label));
  return (
    <Dialog title={heading} wide={wide} footer={footer} onClose={onClose} onSubmit={danger ? undefined : apply}>
      {fields}
      {outcome && (
        <div className={isCurrent ? "stack gap-16" : "stack gap-16 outdated"} aria-busy={!isCurrent}>
          <Consequences preview={outcome.preview} verdict={verdict?.(outcome.details)} />
          {details?.(outcome.details)}
          {outcome.preview.yaml && (
            <Code label="The change as YAML" language="yaml">
              {outcome.preview.yaml}
            </Code>
          )}
          {outcome.preview.command && <Command>{outcome.preview.command}</Command>}
        </div>
      )}
      {!outcome && !problem && wanted !== "null" && <Loading>Checking what this would do…</Loading>}
      {preview?.confirmation && !preview.refusal && (
        <TextField
          mono
          autoFocus={!children}
          label={`Type ${preview.confirmation} to confirm`}
          value={confirmation}
          onChange={setConfirmation}
        />
      )}
      {problem && !isBesideField && (
        <Problem problem={problem} onRetry={query.error && !problem.field ? query.refetch : undefined} />
      )}
    </Dialog>
  );
}

function Consequences(props: { preview: Preview; verdict?: { summary: string; content: ReactNode } }) {
  const { verdict } = props;
  const { refusal, consequences } = props.preview;
  return (
    <div className="stack gap-8" role="status">
      {verdict?.content}
      {refusal && refusal.reason !== verdict?.summary && (
        <Notice state="look">{`${refusal.reason} ${refusal.remedy}`}</Notice>
      )}
      {consequences.map(({ severity, text }) => (
        <Notice key={text} state={severity}>
          {text}
        </Notice>
      ))}
    </div>
  );
}

export interface OpenerProps extends Omit<ButtonProps, "onClick" | "to"> {
  /** Returns the dialog. It is mounted only while it is open, so its fields start afresh each time. */
  dialog: (close: () => void) => ReactNode;
}

/** A button that opens a dialog: `<Opener dialog={(close) => <Move onClose={close} />}>Move offsets</Opener>`. */
export function Opener({ dialog, ...button }: OpenerProps) {
  const [isOpen, setIsOpen] = useState(false);
  return (
    <>
      <Button {...button} aria-haspopup="dialog" onClick={() => setIsOpen(true)} />
      {isOpen && dialog(() => setIsOpen(false))}
    </>
  );
}
