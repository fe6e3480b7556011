// The screens, in the order of the navigation. Each is a folder in `screens`.

export const SCREENS = [
  { id: "today", label: "Today" },
  { id: "messages", label: "Messages" },
  { id: "topics", label: "Topics" },
  { id: "groups", label: "Groups" },
  { id: "brokers", label: "Brokers" },
  { id: "schemas", label: "Schemas" },
  { id: "access", label: "Access" },
  { id: "changes", label: "Changes" },
  { id: "connectors", label: "Connectors" },
] as const;
