/** Former names that `@app/circuit` still exports for released code. */
export { judgeCoordinator as judgeTheOneAsked } from '../../../circuit/src/call-outcome.js';
export { CircuitModule, type CircuitModuleOptions } from '../../../circuit/src/nest/index.js';
