// Builds the page that the server embeds. The output depends only on the sources and the lock file.

import { readdirSync, readFileSync } from "node:fs";
import { defineConfig, type Plugin } from "vite";

/** Writes `licenses.txt`, with the license of each package that the page is made from. Releases include it too. */
function licenses(): Plugin {
  const read = (path: string) => readFileSync(`${import.meta.dirname}/${path}`, "utf8");
  const locked: Record<string, { version: string; license: string; dev?: boolean }> = JSON.parse(
    read("package-lock.json"),
  ).packages;
  const sections = Object.entries(locked)
    .filter(([path, { dev }]) => path && !dev && !path.includes("@types/"))
    .map(([path, { version, license }]) => {
      const file = readdirSync(`${import.meta.dirname}/${path}`).find((name) => /^licen[cs]e/i.test(name));
      if (!file) throw new Error(`${path} has no license file`);
      return `${"-".repeat(80)}\n${path.replace("node_modules/", "")} ${version}: ${license}\n\n${read(`${path}/${file}`).trim()}\n`;
    });
  const source = ["The console's page contains these works of others, under these licenses:\n", ...sections].join("\n");
  return {
    name: "licenses",
    generateBundle() {
      this.emitFile({ type: "asset", fileName: "licenses.txt", source });
    },
  };
}

/** Has the browser fetch the fonts at once. It would otherwise ask only when text appears, and draw that text twice. */
function preloadFonts(): Plugin {
  const link = (file: string) => ({
    tag: "link",
    attrs: { rel: "preload", as: "font", href: `/${file}`, crossorigin: true },
  });
  const fonts = (bundle: object = {}) => Object.keys(bundle).filter((file) => file.endsWith(".woff2"));
  return {
    name: "preload-fonts",
    transformIndexHtml: (_, { bundle }) =>
      fonts(bundle)
        .sort()
        .map((file) => ({ ...link(file), injectTo: "head" })),
  };
}

export default defineConfig({
  plugins: [licenses(), preloadFonts()],
  build: {
    outDir: "../program/page",
    emptyOutDir: true,
    // The content security policy allows no `data:` URLs.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
    cssCodeSplit: false,
    // The first versions with `light-dark()`, which the tokens use.
    target: ["chrome123", "firefox128", "safari17.5"],
    rolldownOptions: {
      onLog: (level, log, handle) => log.code === "MODULE_LEVEL_DIRECTIVE" || handle(level, log),
      output: {
        // The libraries change rarely. In a file of their own, they are stored once in git and in browsers' caches.
        // The parts are one file too, so that a screen needs only one request.
        codeSplitting: {
          groups: [
            { name: "libraries", test: /node_modules/ },
            { name: "shared", test: /\/web\/src\/(?!screens\/|shell\/|main\.)/ },
          ],
        },
      },
    },
  },
});
