export {
  ContextObservable,
  deferInContext,
  detached,
  detachMethods,
  inCallerContext,
  runningIn,
  subscribeInContext,
} from './caller-context.js';
