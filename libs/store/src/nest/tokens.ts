/** Injects the `RunningNode`. */
export const RUNNING_NODE = Symbol('RUNNING_NODE');
