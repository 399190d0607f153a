import { Module, type ModuleMetadata } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { GatewayModule } from '@triptych-queue/triptych/nest';
import { createTestGateway, type TestGatewayOptions } from '@triptych-queue/triptych/nest/testing';

export interface Reply {
  readonly status: number;
  readonly headers: Headers;
  readonly body: any;
}

export type Send = (
  route: string,
  options?: { body?: unknown; user?: string; headers?: Record<string, string> },
) => Promise<Reply>;

/** @returns a function that sends a request such as `GET /books` */
export const senderTo =
  (url: string): Send =>
  async (route, { body, user, headers } = {}) => {
    const [method, path] = route.split(' ');
    const response = await fetch(url + path, {
      method,
      headers: { 'content-type': 'application/json', ...(user && { authorization: `Bearer ${user}` }), ...headers },
      body: JSON.stringify(body),
    });
    const isJson = response.headers.get('content-type')?.includes('json');
    return { status: response.status, headers: response.headers, body: await (isJson ? response.json() : response.text()) };
  };

/** Starts a gateway on loopback. It is closed at the end of the caller's `await using` block. */
export async function gatewayWith(
  metadata: ModuleMetadata,
  options: TestGatewayOptions = {},
  root: Parameters<typeof GatewayModule.forRoot>[0] = {},
) {
  @Module(metadata)
  class ShopModule {}
  const app = await createTestGateway(Test.createTestingModule({ imports: [GatewayModule.forRoot(root), ShopModule] }), options);
  await app.listen(0, '127.0.0.1');
  return { app, send: senderTo(await app.getUrl()), [Symbol.asyncDispose]: () => app.close() };
}
