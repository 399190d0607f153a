/** HAProxy with the shipped configuration on a test's host, whose servers an operator changes while it runs. */
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';
import type { Host } from './host.js';

const POLL = { timeout: 60_000, interval: 200 };

export class Balancer {
  /** As seen from the balancer's host. */
  readonly url: string;
  readonly #socket: string;

  /** @param gateways the `host:port` of zones a, b and c */
  constructor(host: Host, port: number, [a, b, c]: readonly string[]) {
    this.url = `http://127.0.0.1:${port}`;
    this.#socket = path.join(host.directory, `haproxy-${port}`);
    const file = `${this.#socket}.cfg`;
    writeFileSync(file, `global\n    stats socket ${this.#socket} level admin\n${readFileSync('deploy/haproxy.cfg', 'utf8')}`);
    host.start(
      'env',
      `BALANCER=127.0.0.1:${port}`,
      `GATEWAY_A=${a}`,
      `GATEWAY_B=${b}`,
      `GATEWAY_C=${c}`,
      'haproxy',
      '-db',
      '-f',
      file,
    );
  }

  /** Takes a zone's server out, and waits for its requests to end. */
  async remove(zone: string): Promise<void> {
    for (const backend of ['gateways', 'live']) await this.#send(`set server ${backend}/zone-${zone} state maint`);
    await expect.poll(() => this.#statisticsOf(zone), POLL).toMatchObject({ status: 'MAINT', scur: '0' });
  }

  /** Adds a zone's server again. HAProxy uses it before the first health check, so it must be ready. */
  async add(zone: string, port: number): Promise<void> {
    const [ip] = (await this.#statisticsOf(zone))['addr']!.split(':');
    for (const server of ['gateways/live', 'live/zone', 'gateways/zone'].map((name) => `set server ${name}-${zone}`))
      await this.#send(`${server} addr ${ip} port ${port}; ${server} state ready`);
    await expect.poll(() => this.#statisticsOf(zone), POLL).toMatchObject({ status: 'UP', addr: `${ip}:${port}` });
  }

  async #statisticsOf(zone: string): Promise<Record<string, string>> {
    const [names, ...rows] = (await this.#send('show stat')).split('\n').map((line) => line.split(','));
    const row = rows.find(([backend, server]) => backend === 'gateways' && server === `zone-${zone}`)!;
    return Object.fromEntries(row.map((value, at) => [names![at], value]));
  }

  #send(command: string): Promise<string> {
    return text(connect(this.#socket).end(`${command}\n`));
  }
}
