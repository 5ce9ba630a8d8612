// Files that begin with `// @ts-nocheck` have no types. They are only checked for names that they have not imported.

import { readdirSync, readFileSync } from "node:fs";
import js from "@eslint/js";
import globals from "globals";

export const untyped = ["groupkit/pictures/js", "widgets/groupkit_widgets"]
  .flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: "utf-8" }).map(
      (name) => `${folder}/${name.replaceAll("\\", "/")}`,
    ),
  )
  .filter((path) => path.endsWith(".js") && readFileSync(path, "utf-8").startsWith("// @ts-nocheck"));

// A folder of the pictures imports only from the floors before its own.
const FLOORS = [
  ["base"],
  ["run"],
  ["parts"],
  ["card", "chart", "ring", "logs", "feed", "spacetime"],
  ["frame"],
  ["replay"],
];
const order = FLOORS.map((folders, floor) => ({
  files: folders.map((folder) => `groupkit/pictures/js/${folder}/*.js`),
  rules: {
    "no-restricted-imports": [
      "error",
      {
        patterns: FLOORS.slice(floor)
          .flat()
          .map((folder) => `../${folder}/*`),
      },
    ],
  },
}));

export default [
  ...order,
  { ignores: ["**/bundles/"] },
  { files: ["*.js", "tests/js/*.js"], languageOptions: { globals: globals.node } },
  { files: ["*/**/*.js"], languageOptions: { globals: globals.browser }, rules: { "no-undef": "error" } },
  {
    ignores: untyped,
    rules: { ...js.configs.recommended.rules, eqeqeq: "error", "no-var": "error", "prefer-const": "error" },
  },
];
