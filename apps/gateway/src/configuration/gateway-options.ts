/** The options of `GatewayModule`, and the injection tokens of the values that it derives from them. */
export interface GatewayModuleOptions {
  /** The TRIPTYCH_* and OTEL_* variables (docs/reference/configuration.md). Default: `process.env`. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
}

/** Injects the `GatewayModuleOptions`. */
export const GATEWAY_OPTIONS = Symbol.for('triptych.gateway-options');
/** Injects the parsed `GatewayConfiguration`. */
export const CONFIGURATION = Symbol.for('triptych.configuration');
/** Injects the pino logger of the process. */
export const LOGGER = Symbol.for('triptych.logger');
/**
 * Injects the cluster's `SealSecret[]`, for tokens and cursors. The first key seals new values, and every key can open them. A rotation
 * changes this array in place (live-configuration.ts), so do not keep a copy.
 */
export const SECRETS = Symbol.for('triptych.secrets');
