// The entries of the time line, by day, with a rule at the minute that was asked for.

import { Fragment, useState } from "react";
import type { ChangeRow, PutBackDetails, TimeLine } from "../../api/types/changes";
import type { ValueChange } from "../../api/types/journal";
import type { Refusal } from "../../api/types/shared";
import {
  ActionDialog,
  Change,
  Command,
  Details,
  Link,
  Mark,
  Name,
  Opener,
  Soft,
  Time,
  timeFields,
  to,
  useZone,
} from "../../parts";
import { toGroup } from "../groups/address";
import { MoveTable } from "../groups/MoveTable";
import { inWords } from "../topics/units";
import styles from "./changes.module.css";

/** The values that an entry shows before it is opened. */
const VALUES_IN_SIGHT = 3;

export function Line({ line: { page, moment, refusal } }: { line: TimeLine }) {
  useZone();
  const day = (row?: ChangeRow) => row && timeFields(row.at)?.date;
  const isLater = (row: ChangeRow) => moment !== null && Number(moment) < Number(row.at);
  const later = page.rows.filter(isLater).length;
  // On other pages, the minute lies before the first row or after the last.
  const isInSight =
    moment !== null &&
    (0 < later || page.start === 0) &&
    (later < page.rows.length || page.start + later === page.total);
  const rule = isInSight && (
    <li className={styles.moment} aria-current="time">
      Up to <Time at={moment} precision="minute" />
    </li>
  );
  return (
    <ol className={styles.line} aria-label="Changes, newest first">
      {page.rows.map((row, place) => (
        <Fragment key={row.id}>
          {day(row) !== day(page.rows[place - 1]) && (
            <li className={styles.day}>
              {day(row) === timeFields(Date.now())?.date ? `Today, ${day(row)}` : day(row)}
            </li>
          )}
          {place === later && rule}
          <Entry row={row} refusal={refusal} />
        </Fragment>
      ))}
      {later === page.rows.length && rule}
    </ol>
  );
}

function Entry({ row, refusal }: { row: ChangeRow; refusal: Refusal | null }) {
  const time = timeFields(row.at);
  const isLong = VALUES_IN_SIGHT < row.differences.length;
  const [screen, name] = row.page ?? [];
  const address = screen === "groups" && name ? toGroup(name) : screen && to(name ? [screen, name] : screen);
  const what = <bdi>{row.what}</bdi>;
  const values = <Values values={row.differences} isOneSided={row.isOneSided} />;
  return (
    <li className={styles.entry} data-testid="change">
      <span className={styles.time}>{time && `${time.second} ${time.zone}`}</span>
      <div className={styles.body}>
        <p>
          {row.isWarning && <Mark state="look">Warning</Mark>}{" "}
          {address ? (
            <Link to={address} className={styles.subject}>
              {what}
            </Link>
          ) : (
            what
          )}
        </p>
        {!isLong && values}
        {(isLong || row.command) && (
          <Details
            summary={
              isLong
                ? `${row.differences.length + row.moreDifferences} values${row.command ? " and the command" : ""}`
                : "Command"
            }
          >
            {isLong && values}
            {0 < row.moreDifferences && <Soft>and {row.moreDifferences} more</Soft>}
            {row.command && <Command label="As it was recorded">{row.command}</Command>}
          </Details>
        )}
        {row.source === "audit" && <p className="soft small">Audit trail{row.origin && <bdi>, {row.origin}</bdi>}</p>}
        {row.lasting && (
          <p className="soft small">
            {row.lasting.includes("put back") ? row.lasting : `Cannot be put back. ${row.lasting}`}
          </p>
        )}
        {row.isUnsaved && <Mark state="look">Not stored yet</Mark>}
      </div>
      <span className={styles.who}>{row.who ? <Name>{row.who}</Name> : <Soft>author not known</Soft>}</span>
      <span className={styles.act}>
        {row.deletedTopic && (
          <Link to={to("topics", { show: "trash", filter: row.deletedTopic })}>Find in the trash</Link>
        )}
        {row.putBackAt ? (
          <span className="soft small">
            Put back <Time at={row.putBackAt} precision="minute" />
          </span>
        ) : (
          row.putBack && (
            <Opener
              small
              aria-label={`Put back: ${row.what}`}
              forbidden={refusal}
              dialog={(close) => <PutBack entry={row.putBack} onClose={close} />}
            >
              Put back
            </Opener>
          )
        )}
      </span>
    </li>
  );
}

function Values({ values, isOneSided }: { values: ValueChange[]; isOneSided?: boolean }) {
  const shown = (name: string, value: string | null) => {
    if (value === null) return <Soft>none</Soft>;
    const words = inWords(name, value);
    return (
      <>
        <Name>{value}</Name>
        {words && <Soft> ({words})</Soft>}
      </>
    );
  };
  if (values.length === 0) return null;
  return (
    <dl className={styles.values}>
      {values.map(({ name, before, after }, place) => (
        <Fragment key={place}>
          <dt>
            <Name>{name}</Name>
          </dt>
          <dd>
            {isOneSided && (before === null || after === null) ? (
              (before ?? after) !== null && shown(name, before ?? after)
            ) : (
              <Change before={shown(name, before)} after={shown(name, after)} />
            )}
          </dd>
        </Fragment>
      ))}
    </dl>
  );
}

/** Shows only what the server would do. The entry's own text may be forged, and is not repeated here. */
function PutBack({ entry, onClose }: { entry: ChangeRow["putBack"]; onClose: () => void }) {
  const [input] = useState(entry);
  const details = ({ offsets, values }: PutBackDetails) =>
    offsets ? <MoveTable details={offsets} /> : <Values values={values} />;
  return (
    <ActionDialog
      wide
      danger
      label="Put back"
      path="changes/put-back"
      input={input}
      details={details}
      onClose={onClose}
    />
  );
}
