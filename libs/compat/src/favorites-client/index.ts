/**
 * The former name of @app/store-client and of the port that it implements, kept so that code written against it keeps working. New
 * code imports @app/store-client and @app/list-store.
 */
export * from '@app/list-store';
export * from '@app/store-client';
export type { ListStore } from './list-store.js';
export { SessionToken } from './session-token.js';
export type { WriteReply } from '@app/store-client';
