/** Runs the steps of `triptych migrate`, and provides the parts that `triptych import` shares with it. */
export { type Connection, withConnection } from './connection.js';
export { copyRounds, repeatRound } from './copy-rounds.js';
export { callContext, type JobPorts, pacedPorts } from './job.js';
export { ListsGone } from './lists-gone.js';
export { Migration } from './migration.js';
export type { Pace } from './pace.js';
export { nextStep, statusLines } from './status.js';
