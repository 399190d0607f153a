/**
 * The former name of @app/store-client and the port that it implements, kept for backward compatibility. New code should import
 * @app/store-client and @app/list-store.
 */
export * from '@app/list-store';
export * from '@app/store-client';
export type { ListStore } from './list-store.js';
export { SessionToken } from './session-token.js';
export type { WriteReply } from '@app/store-client';
