/** HAProxy with the shipped configuration on a test's host. */
import path from 'node:path';
import type { Host } from './host.js';

export class Balancer {
  /** As seen from the balancer's host. */
  readonly url: string;

  /** @param gateways the `host:port` of zones a, b and c */
  constructor(host: Host, port: number, [a, b, c]: readonly string[]) {
    this.url = `http://127.0.0.1:${port}`;
    host.start(
      'env',
      `BALANCER=127.0.0.1:${port}`,
      `GATEWAY_A=${a}`,
      `GATEWAY_B=${b}`,
      `GATEWAY_C=${c}`,
      'haproxy',
      '-db',
      '-f',
      path.resolve('deploy/haproxy.cfg'),
    );
  }
}
