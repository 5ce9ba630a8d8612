// Files that begin with `// @ts-nocheck` are older than the formatter, and it leaves them alone.

import { untyped } from "./eslint.config.js";

export default {
  printWidth: 120,
  overrides: [{ files: untyped, options: { requirePragma: true } }],
};
