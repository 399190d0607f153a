export { detached, detachMethods, inCallerContext, runningIn, subscribeInContext } from './caller-context.js';
