/**
 * The slow tests of packaging, deployment files, benchmarks and the site run in rotation in `npm run test:long`. All other tests
 * run every time. Never list a test here whose subject is that no add is lost, or that no removed film reappears.
 */

/** The files of each turn. All turns take about the same time. */
export const ROTATING_FILES: readonly (readonly string[])[] = [
  ['test/deploy/container.long-spec.ts', 'test/e2e/oldest-versions.long-spec.ts', 'test/repository/nest-build.long-spec.ts'],
  ['test/deploy/kubernetes.long-spec.ts', 'test/e2e/bench.long-spec.ts', 'test/e2e/book-shop.long-spec.ts'],
  [
    'test/e2e/because-you-liked.long-spec.ts',
    'test/e2e/bench-large-node.long-spec.ts',
    'test/e2e/nest-conventions.long-spec.ts',
    'test/e2e/site.long-spec.ts',
  ],
  ['test/e2e/install.long-spec.ts', 'test/e2e/nest-applications.long-spec.ts'],
];

/**
 * Returns the files that a run skips.
 * @param counter an integer >= 0 that increases by one with each run
 */
export function filesOfOtherTurns(counter: number): string[] {
  if (!Number.isSafeInteger(counter) || counter < 0) throw new RangeError(`the turn must be an integer >= 0, not ${counter}`);
  return ROTATING_FILES.filter((_, turn) => turn !== counter % ROTATING_FILES.length).flat();
}
