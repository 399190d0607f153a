export { ConnectionLog, type HandshakeFailure } from './connection-log.js';
export { logOutput } from './log-output.js';
export { createLogger, type LoggerIdentity } from './logger.js';
export { type LineLog, type LogLine, SummarizedLog } from './summarized-log.js';
