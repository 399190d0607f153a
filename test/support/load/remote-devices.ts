/** Recorded devices that send their requests from a host, with access tokens and session tokens. */
import { writeFileSync } from 'node:fs';
import { systemClock, type SeededRandom } from '@app/time';
import { fetch } from 'undici';
import { IdentityProvider } from '../../../apps/gateway/src/testing/identity-provider.js';
import { RecordedDevices, type DeviceRequest, type DevicesOptions } from './recorded-devices.js';
import type { Dialer } from '../hosts/dialer.js';

const USERS = ['ann', 'bob', 'cay', 'dan', 'fay', 'gus'];
/** With this many films, some writes are never overwritten, so the last read checks writes of every age. */
const FILMS = Array.from({ length: 200 }, (_, index) => `film-${index}`);

type Retries = Pick<DevicesOptions, 'attempts' | 'repeatsUnknown'>;

export class RemoteDevices {
  /** The URLs of the gateways in use, as a load balancer would list them. */
  readonly gateways: string[] = [];
  /** The bodies of responses with a 4xx status, which would mean that a token is no longer accepted. */
  readonly rejections: string[] = [];
  readonly recorded: RecordedDevices;

  private constructor(
    private readonly dialer: Dialer,
    private readonly accessToken: string,
    private readonly random: SeededRandom,
    readonly users: readonly string[] = USERS,
    retries: Retries = { attempts: 6 },
  ) {
    this.recorded = new RecordedDevices({
      gateways: this.gateways,
      users,
      films: FILMS,
      devices: [
        { level: 'QUORUM', keepsToken: true },
        { level: 'SESSION', keepsToken: true },
      ],
      random,
      ...retries,
      thinkMs: 200,
      fetch: async (url, request) => {
        const response = await this.send(url, request);
        if (response.status >= 400 && response.status < 500 && response.status !== 429)
          this.rejections.push(await response.clone().text());
        return response;
      },
    });
  }

  /** @param keysFile where to publish the identity provider's keys */
  static async create(dialer: Dialer, keysFile: string, random: SeededRandom): Promise<RemoteDevices> {
    const provider = await IdentityProvider.withKey(systemClock);
    writeFileSync(keysFile, provider.keySet);
    // A session token belongs to one caller, and only a service can use one session for the lists of several users.
    const accessToken = await provider.tokenFor('tv-backend', { claims: { roles: ['triptych-service'] } });
    return new RemoteDevices(dialer, accessToken, random);
  }

  /** Returns further devices with the same identity provider, and with their own gateways and history. */
  forUsers(users: readonly string[], retries: Retries): RemoteDevices {
    return new RemoteDevices(this.dialer, this.accessToken, this.random, users, retries);
  }

  send(url: string, request?: DeviceRequest): Promise<Response> {
    const headers = { ...request?.headers, authorization: `Bearer ${this.accessToken}` };
    return fetch(url, { ...request, headers, dispatcher: this.dialer.dispatcher });
  }
}
