/**
 * A vitest reporter that lists the files that may be repeated: those whose only errors say that the machine stalled too much
 * (test/support/failed-requests.ts). The JSON report cannot tell, because it omits unhandled errors and the errors of suites.
 */
import { writeFileSync } from 'node:fs';

function isOnlyInconclusive(file) {
  const errors = [
    ...[file, ...file.children.allSuites()].flatMap((suite) => suite.errors()),
    ...[...file.children.allTests('failed')].flatMap((test) => test.result().errors),
  ];
  return errors.length > 0 && errors.every(({ name }) => name === 'Inconclusive');
}

export default class InconclusiveReporter {
  onInit({ config }) {
    this.outputFile = config.outputFile.inconclusive;
  }

  onTestRunEnd(files, unhandledErrors) {
    // An unhandled error may come from any file.
    const repeatable = unhandledErrors.length > 0 ? [] : files.filter(isOnlyInconclusive);
    writeFileSync(this.outputFile, JSON.stringify(repeatable.map(({ moduleId }) => moduleId)));
  }
}
