// Starts the page.

import "./styles/tokens.css";
import "./styles/base.css";
import "./styles/text.css";
import "./styles/controls.css";
import "./styles/overlay.css";
import "./styles/table.css";
import "./styles/shell.css";

import { QueryClientProvider } from "@tanstack/react-query";
import { createRoot } from "react-dom/client";
import { queryClient } from "./api/query";
import { App } from "./shell/App";

createRoot(document.getElementById("root") as HTMLElement).render(
  <QueryClientProvider client={queryClient}>
    <App />
  </QueryClientProvider>,
);
