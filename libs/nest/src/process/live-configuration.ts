import { Inject, Injectable, type OnModuleDestroy, type OnModuleInit } from '@nestjs/common';
import type { Logger } from 'pino';
import { Subscription } from 'rxjs';
import { type ProcessKeys, reloaded } from '@app/admin-api';
import { acceptedSecrets, CLUSTER_AGENT, type ClusterAgent, currentSecrets, keySourcesOf } from '@app/cluster-agent';
import type { SealSecret } from '@app/list-store';
import { LiveSettings } from '@app/settings';
import { type Clock, pollTimers, repeat } from '@app/time';
import { LOGGER, SECRETS } from '../configuration/gateway-options.js';
import type { ClusterConnection } from '../store/cluster-connection.js';
import { StoreConnection } from '../store/store-connection.js';
import { TRIPTYCH_OPTIONS, type TriptychModuleOptions } from '../store/triptych-options.js';
import { CLOCK } from '../tokens.js';

const RELOAD_EVERY_MS = 5_000;

/** Keeps the token secrets and the log level of a running gateway up to date. Request handlers never trigger a reload. */
@Injectable()
export class LiveConfiguration implements OnModuleInit, OnModuleDestroy {
  readonly #running = new Subscription();
  readonly #readSecrets: () => readonly SealSecret[];

  constructor(
    @Inject(TRIPTYCH_OPTIONS) { secretFile }: Pick<TriptychModuleOptions, 'secretFile'>,
    @Inject(CLUSTER_AGENT.gateway) private readonly agent: ClusterAgent | null,
    @Inject(SECRETS) private readonly secrets: SealSecret[],
    @Inject(StoreConnection) private readonly connection: ClusterConnection,
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(LOGGER) private readonly log: Logger,
    private readonly settings: LiveSettings,
  ) {
    this.#readSecrets = secretFile === undefined ? () => secrets : reloaded(() => currentSecrets(agent, secretFile), log);
  }

  onModuleInit(): void {
    const reload = (): void => void this.#reloadSecrets();
    // Child loggers inherit the level from this logger.
    const applyLevel = (): void => void (this.log.level = this.settings.current.logLevel);
    this.#running.add(this.agent?.state.changes$.subscribe(reload));
    this.#running.add(repeat(pollTimers(this.clock), () => RELOAD_EVERY_MS, reload));
    this.#running.add(this.settings.versions$.subscribe(applyLevel));
    reload();
    applyLevel();
  }

  onModuleDestroy(): void {
    this.#running.unsubscribe();
  }

  /** Rereads the secrets and the certificates, and describes them. */
  reloadKeys(): ProcessKeys {
    const own = this.#reloadSecrets();
    this.connection.reloadTls();
    return { tokenKeyIds: idsOf(own), ...keySourcesOf(this.agent), tls: this.connection.tlsState() };
  }

  /** Returns this region's secrets. */
  #reloadSecrets(): readonly SealSecret[] {
    const own = this.#readSecrets();
    const secrets = acceptedSecrets(this.agent, own);
    if (idsOf(secrets).join() === idsOf(this.secrets).join()) return own;
    this.secrets.splice(0, Infinity, ...secrets);
    this.log.info({ keyIds: idsOf(secrets) }, 'token secrets changed');
    return own;
  }
}

const idsOf = (secrets: readonly SealSecret[]): string[] => secrets.map(({ id }) => id);
