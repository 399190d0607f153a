/** Followers of lists, on any ListStore. See libs/services/followers/README.md. */
export { Follower, type FollowerPorts, type FollowerSource } from './follower.js';
export { ScanFeed } from './scan-feed.js';
export { claimName } from './name-claim.js';
export { ScannedLags } from './scanned-lags.js';
