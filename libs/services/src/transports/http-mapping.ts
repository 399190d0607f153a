/** Maps a method of a service to an HTTP route. */
export type HttpMapping<Request> = string | { readonly route: string; readonly body?: (request: Request) => unknown };
