/**
 * Decides which changes require a part of the release check to run again. If every commit did, the check could never pass: the soak
 * writes its result into the benchmarks page, which another part checks.
 */

const isSpec = (file) => /\.(\w+-)?spec\.ts$/.test(file);
const isText = (file) => file.endsWith('.md') || /^(docs|site)\//.test(file);
/** Any file that is not known to be a test or a document. */
const isProduct = (file) =>
  !isSpec(file) &&
  !isText(file) &&
  !/^(test\/|bench\/|\.ci\/|vitest\.config\.(?!base)|scripts\/(test|release-(?!name)))/.test(file);
/** Tests follow the guides, but these pages hold measurements. */
const FIGURES = ['docs/reference/benchmarks.md', 'docs/operate/capacity.md'];
const isGuide = (file) => file.startsWith('docs/') && !FIGURES.includes(file);

/**
 * @param {import('./test-stages.mjs').Suite & { inputs?: string[] }} part `inputs` are prefixes of further paths, and replace the guides
 * @param {string} file relative to the repository
 */
export function isInputOf({ lanes, inputs }, file) {
  if (isProduct(file) || (inputs?.some((prefix) => file.startsWith(prefix)) ?? isGuide(file))) return true;
  return lanes.some(({ stages }) =>
    stages.some(({ selection }) => selection !== undefined && (selection.config === file || selects(selection, file))),
  );
}

const CONFIGS = {
  spec: 'vitest.config.ts',
  'e2e-spec': 'vitest.config.e2e.ts',
  'long-spec': 'vitest.config.long.ts',
  'release-spec': 'vitest.config.long.ts',
  'load-spec': 'vitest.config.load.ts',
};

/** Returns whether a stage of tests runs a file. */
export const selects = ({ config, only = [''], except = [] }, file) =>
  config === CONFIGS[file.split('.').at(-2)] &&
  only.some((text) => file.includes(text)) &&
  !except.some((text) => file.startsWith(text));
