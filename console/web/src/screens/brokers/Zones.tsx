// What the traffic between zones costs, and which settings would save how much. A cost is no trouble, so it has no color.

import type { ZoneCosts } from "../../api/types/brokers";
import { type Fact, Figures, formatByteRate, Prose, Section, Stack, Text } from "../../parts";

export function Zones({ costs: { summary, causes, savings, notes } }: { costs: ZoneCosts }) {
  const figures = causes.map(
    ({ cause, perMonth, bytesPerSecond }): Fact => [
      cause.charAt(0).toUpperCase() + cause.slice(1),
      perMonth,
      bytesPerSecond !== null && `for ${formatByteRate(bytesPerSecond)}`,
    ],
  );
  return (
    <Section title="Cost of zones">
      <Stack>
        <Text>
          <Prose>{summary}</Prose>
        </Text>
        {0 < figures.length && <Figures facts={figures} />}
        {savings.map(({ setting, what, remedy }) => (
          <div key={setting}>
            <Text>
              <Prose>{what}</Prose>
            </Text>
            <Text soft>
              <Prose>{remedy}</Prose>
            </Text>
          </div>
        ))}
        {0 < notes.length && (
          <Text soft small>
            {notes.join(" ")}
          </Text>
        )}
      </Stack>
    </Section>
  );
}
