/** Followers of lists, on any ListStore. See docs/internals/followers.md. */
export { Follower, type FollowerPorts, type FollowerSource } from './follower.js';
export { ScanFeed } from './scan-feed.js';
