export { concurrently } from './concurrently.js';
export { descriptorLimit } from './descriptor-limit.js';
export { saveMemoryWhenIdle } from './idle-memory.js';
export { LocalSockets } from './local-sockets.js';
export { nodeVersionProblem } from './node-version.js';
export { releaseIn } from './release.js';
export { rememberedLookup } from './remembered-lookup.js';
export { freeSentBuffers } from './sent-buffers.js';
export { ignoreHangUps, onStopSignals, STOP_SIGNALS } from './stop-signals.js';
export { lastUnlessAborted, unlessAborted } from './unless-aborted.js';
export { usableMemoryBytes } from './usable-memory.js';
export { disableFastApiCalls, disablePretenuring, tuneV8 } from './v8-tuning.js';
export { retried, sleep, waitUntil } from './waiting.js';
export {
  respondTo,
  WORKER_VARIABLE,
  type WorkerChannel,
  workerChannel,
  type WorkerMessage,
  type WorkerMessages,
  type WorkerParameters,
} from './worker-channel.js';
