/** The options of `GatewayModule`, and the injection tokens of the values that it derives from them. */
export interface GatewayModuleOptions {
  /**
   * The TRIPTYCH_* and OTEL_* variables (docs/reference/configuration.md). TRIPTYCH_ENDPOINTS is always read from `process.env`.
   * Default: `process.env`.
   */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** The API description at /docs, or false to serve none. */
  readonly docs?: DocsOptions | false;
}

/** Sets the heading of the OpenAPI description that a gateway serves at /docs, and who may read it. */
export interface DocsOptions {
  /** Default: Triptych. */
  readonly title?: string;
  readonly description?: string;
  /** Default: 1. */
  readonly version?: string;
  /** If false, a gateway with access control requires a token for /docs/json, and does not serve Swagger UI. Default: true. */
  readonly public?: boolean;
}

/** Injects the `GatewayModuleOptions`. */
export const GATEWAY_OPTIONS = Symbol.for('triptych.gateway-options');
/** Injects the parsed `GatewayConfiguration`. */
export const CONFIGURATION = Symbol.for('triptych.configuration');
/** @internal Injects the `GatewayAccess`, which unlike the configuration includes the cluster's latest record. */
export const GATEWAY_ACCESS = Symbol.for('triptych.gateway-access');
/** Injects the pino logger of the process. */
export const LOGGER = Symbol.for('triptych.logger');
/**
 * Injects the cluster's `SealSecret[]`, for tokens and cursors. The first key seals new values, and every key can open them. A rotation
 * changes this array in place (live-configuration.ts), so do not keep a copy.
 */
export const SECRETS = Symbol.for('triptych.secrets');
