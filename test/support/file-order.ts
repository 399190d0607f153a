import { BaseSequencer, type TestSpecification } from 'vitest/node';

/**
 * Returns a vitest sequencer that runs the files matching `isEarly` first. Within both groups vitest's order applies: slowest first if it
 * knows their times, otherwise largest first.
 * @param isEarly takes the absolute path of a test file
 */
export const earlyFilesFirst = (isEarly: (file: string) => boolean): typeof BaseSequencer =>
  class extends BaseSequencer {
    override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
      return (await super.sort(files)).toSorted((a, b) => Number(isEarly(b.moduleId)) - Number(isEarly(a.moduleId)));
    }
  };
