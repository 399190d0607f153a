/** The options of `GatewayModule`, and the injection tokens of the values that it derives from them. */
export interface GatewayModuleOptions {
  /** The TRIPTYCH_* and OTEL_* variables (docs/reference/configuration.md). Default: `process.env`. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
}

/** The `GatewayModuleOptions`. */
export const GATEWAY_OPTIONS = Symbol.for('triptych.gateway-options');
/** The parsed `GatewayConfiguration`. */
export const CONFIGURATION = Symbol.for('triptych.configuration');
/** The pino logger of the process. */
export const LOGGER = Symbol.for('triptych.logger');
/** The cluster's `SealSecret[]`, for tokens and cursors. The first key seals new values, and all keys can open values. */
export const SECRETS = Symbol.for('triptych.secrets');
