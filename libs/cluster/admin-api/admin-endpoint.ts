/**
 * An endpoint is a row of route-table.ts. A server implements it with `adminRoute`, and a client builds a call with `callTo`. The
 * call is plain data that carries the type of its response, so every transport returns that type without knowing the table.
 */
export type AdminMethod = 'GET' | 'POST' | 'PUT' | 'DELETE';

export interface AdminEndpoint<Response, Body = undefined, Parameter extends string = never> {
  readonly method: AdminMethod;
  /** Relative to `/admin/`. `:name` is a parameter. */
  readonly pattern: string;
  /** Exists only for the compiler. */
  readonly types?: { readonly response: Response; readonly body: Body; readonly parameter: Parameter };
}

type ParameterIn<Pattern> = Pattern extends `${infer Head}/${infer Rest}`
  ? ParameterIn<Head> | ParameterIn<Rest>
  : Pattern extends `:${infer Name}`
    ? Name
    : never;

/** Takes two steps, because TypeScript cannot infer some of a call's type arguments and be given the others. */
export function endpoint<Pattern extends string>(
  method: AdminMethod,
  pattern: Pattern,
): <Response, Body = undefined>() => AdminEndpoint<Response, Body, ParameterIn<Pattern>> {
  return () => ({ method, pattern });
}

interface CallLimits {
  readonly timeoutMs: number;
  /** Multiplies `timeoutMs` and the timeout for connecting. Default: 1. */
  readonly patience?: number;
  /** A longer response fails the call. Default: no limit. */
  readonly responseMaxBytes?: number;
}

export interface AdminCall<Response = unknown> extends CallLimits {
  readonly method: AdminMethod;
  /** Relative to `/admin/`, and percent-encoded. */
  readonly path: string;
  readonly body?: object;
  /** Exists only for the compiler. */
  readonly types?: { readonly response: Response };
}

type CallInput<Body, Parameter extends string> = CallLimits &
  ([Body] extends [undefined] ? { readonly body?: undefined } : { readonly body: Body }) &
  ([Parameter] extends [never] ? { readonly parameters?: undefined } : { readonly parameters: Record<Parameter, string> });

/** Builds a call, and percent-encodes its parameters. */
export function callTo<Response, Body extends object | undefined, Parameter extends string>(
  to: AdminEndpoint<Response, Body, Parameter>,
  input: NoInfer<CallInput<Body, Parameter>>,
): AdminCall<Response>;
export function callTo(
  { method, pattern }: AdminEndpoint<unknown, unknown, string>,
  { parameters = {}, ...rest }: CallLimits & { readonly parameters?: Record<string, string> },
): AdminCall {
  return { method, path: pattern.replaceAll(/:(\w+)/g, (_, name: string) => encodeURIComponent(parameters[name]!)), ...rest };
}
