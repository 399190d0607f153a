/**
 * Decides which changes require a part of the release check to run again. If every commit did, the check could never pass: the soak
 * writes its result into the benchmarks page, which another part checks.
 */

const FIGURES = ['README.md', 'docs/reference/benchmarks.md'];
const READERS_OF_FIGURES = ['applications', 'claims', 'tools'];
/** These parts follow no guide, and use no system test. */
const SELF_CONTAINED = /^(soak|seeds|mutants-\d)$/;

/**
 * Every file is an input unless it is known not to be.
 * @param {string} part
 * @param {import('./test-stages.mjs').Suite} suite
 * @param {string} file relative to the repository
 */
export function isInputOf(part, { lanes }, file) {
  if (part === 'short') return true;
  if (FIGURES.includes(file)) return READERS_OF_FIGURES.includes(part);
  if (part === 'soak' && /^test\/simulation\/|spec\.ts$/.test(file)) return false;
  if (SELF_CONTAINED.test(part)) return !/^test\/system\/|\.md$/.test(file);
  if (!/^test\/system\/.*-spec\.ts$/.test(file)) return true;
  return lanes.some(({ stages }) => stages.some(({ selection }) => selection !== undefined && selects(selection, file)));
}

const MODES = { spec: 'test', 'e2e-spec': 'e2e', 'long-spec': 'long', 'release-spec': 'long', 'load-spec': 'load' };

/**
 * Returns whether a stage of tests runs a file.
 * @type {(selection: import('./test-stages.mjs').Selection, file: string) => boolean}
 */
export const selects = ({ mode, only = [''], except = [] }, file) =>
  mode === MODES[file.split('.').at(-2)] &&
  only.some((text) => file.includes(text)) &&
  !except.some((text) => file.startsWith(text));
