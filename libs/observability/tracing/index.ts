export { tracingOf } from './load-tracing.js';
