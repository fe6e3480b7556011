// The dialog that copies messages to another topic. The bytes go from broker to broker, never through the page.

import { useState } from "react";
import type { MessageSelection, TopicNames } from "../../api/types/messages";
import { ActionDialog, plural, TextField, useApi, useSettled } from "../../parts";

export function SendTo({ topic, places: given, onClose }: { topic: string; places: string[]; onClose: () => void }) {
  // A live tail drops rows while the dialog is open.
  const [places] = useState(given);
  const [target, setTarget] = useState("");
  const topics = useApi<TopicNames>("messages/topics", { q: useSettled(target) }, { keep: true });
  const input: MessageSelection = { topic, places, to: target.trim() };
  const messages = plural(places.length, "message");
  return (
    <ActionDialog
      label={`Send ${messages}`}
      title={`Send ${messages} to another topic`}
      path="messages/copy"
      input={input.to ? input : null}
      onClose={onClose}
    >
      <TextField
        mono
        label="Topic"
        hint={`The originals stay in ${topic}.`}
        value={target}
        onChange={setTarget}
        suggestions={topics.data?.names.includes(target) ? [] : (topics.data?.names ?? [])}
      />
    </ActionDialog>
  );
}
