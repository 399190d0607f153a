export { CommandError, orFail, UsageError } from './command-error.js';
export { durationText, readDuration } from './duration.js';
export { commandTo } from './command-to.js';
export { counted } from './counted.js';
export { shellQuoted } from './shell-quoted.js';
export { tableOf } from './table.js';
export { answerHelp, usageOfProcess } from './usage.js';
export { userName } from './user-name.js';
export { type Output, plainOutput, type Progress, streamOutput } from './output.js';
