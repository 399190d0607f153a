/**
 * Ids are branded so that a node id cannot be passed as a zone id. An id has 1 to 128 characters from A-Z a-z 0-9 . _ ~ - and is
 * not "." or "..", so it is safe unescaped in URL paths, file names and log lines.
 */
export type NodeId = string & { readonly __brand: 'NodeId' };
/** The name of an availability zone, branded so that it cannot be confused with a `NodeId`. Create one with `zoneId`. */
export type ZoneId = string & { readonly __brand: 'ZoneId' };

/** Avoids lookahead because generated clients use this pattern, and Go and Rust do not support lookahead. */
export const ID_PATTERN =
  /^(?:[A-Za-z0-9_~-][A-Za-z0-9._~-]{0,127}|\.[A-Za-z0-9_~-][A-Za-z0-9._~-]{0,126}|\.\.[A-Za-z0-9._~-]{1,126})$/;

/** Types a string as a `NodeId`, without validating it. */
export const nodeId = (text: string): NodeId => text as NodeId;
/** Types a string as a `ZoneId`, without validating it. */
export const zoneId = (text: string): ZoneId => text as ZoneId;
