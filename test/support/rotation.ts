/**
 * The slow tests of packaging, deployment files and benchmarks take turns in `npm run test:long`. Every other test runs every time. In
 * particular, a test that could notice a lost add or a removed film that returns must never be listed here.
 */

/** The files of each turn. The turns take about equally long. */
export const ROTATING_FILES: readonly (readonly string[])[] = [
  ['test/deploy/container.long-spec.ts', 'test/e2e/bench-release.long-spec.ts', 'test/repository/nest-build.long-spec.ts'],
  ['test/deploy/kubernetes.long-spec.ts', 'test/e2e/bench.long-spec.ts', 'test/e2e/nest-applications.long-spec.ts'],
  ['test/e2e/because-you-liked.long-spec.ts', 'test/e2e/bench-large-node.long-spec.ts', 'test/e2e/install.long-spec.ts'],
];

/**
 * Returns the files that a run leaves out.
 * @param counter an integer >= 0 that grows by one from run to run
 */
export function filesOfOtherTurns(counter: number): string[] {
  if (!Number.isSafeInteger(counter) || counter < 0) throw new RangeError(`the turn must be an integer >= 0, not ${counter}`);
  return ROTATING_FILES.filter((_, turn) => turn !== counter % ROTATING_FILES.length).flat();
}
