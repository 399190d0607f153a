export { type StartTracing, type TracingLogs, tracingOf } from './load-tracing.js';
export { type TracingSettings, tracingSettingsOf } from './tracing-variables.js';
