export { CircuitModule, type CircuitModuleOptions } from './circuit.module.js';
