export { type CiResults, withCiFiles } from './ci/ci-files.js';
export { DEFAULT_OPTIONS, textOfMix } from './drill-options.js';
export { DEFAULT_MIX, type Mix } from './load/load-plan.js';
export { PRODUCTION_DEFAULTS } from './plan-load.js';
export { isUserPrefix } from './target/test-users.js';
export { DEFAULT_MAX_ERROR_RATE } from './error-rate-limit.js';
export { addResults, compareRuns } from './report-commands.js';
export { runDrills } from './run-drills.js';
export { DRILL_NAMES, type DrillName, isDrillName } from './script/named-drills.js';
