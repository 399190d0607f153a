/** Former names that `@app/services` still exports for released code. */
export type { ConsistencyOptions as Terms, ReplyMetadata as Rest } from '../../../services/src/service.js';
