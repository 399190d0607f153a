/**
 * Applies the runtime settings `log-level`, `rebuild-rate`, `purge-within` and `application.*` to a store node. The node takes
 * them from the gateway in its process. Without one, it polls other gateways.
 *
 * The node does not read the settings row itself, for two reasons: every node would need a store client, and after a migration
 * the current settings are stored in the other engine. Gateways already have a store client, and read the settings from the
 * correct engine. Nor does the node wait for hints about the row: the built-in engine has none while the settings are in Cassandra,
 * and waiting takes more calls than an idle node's polls (test/costs/lone-store-node.spec.ts).
 */
import { ADMIN_API, callTo } from '@app/admin-api';
import { CLUSTER_AGENT, neighborsOf, type StoreAgent } from '@app/cluster-agent';
import { readOnHints } from '@app/circuit';
import { applicationLimitsOf, byteRate, type DescribedSetting, describeSettings, LiveSettings, purgeLimit } from '@app/settings';
import { RUNNING_NODE } from '@app/store/module';
import type { CreatedNode } from '@app/store/server';
import { type Cancel, pollTimers, repeat } from '@app/time';
import { Inject, Injectable, type OnModuleDestroy, type OnModuleInit, Optional } from '@nestjs/common';
import { EMPTY, map, startWith } from 'rxjs';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from '../store-node-options.js';

const ASK_EVERY_MS = 5_000;
const IDLE_ASK_EVERY_MS = 15_000;
/** The number of gateways to poll. It is small enough that an idle node keeps these connections open. */
const GATEWAYS_ASKED = 3;
const SETTINGS = callTo(ADMIN_API.settings, { timeoutMs: 2_000 });

@Injectable()
export class RuntimeSettings implements OnModuleInit, OnModuleDestroy {
  #cancel: Cancel = () => {};
  #rotation = 0;
  #failures = 0;
  #version = 0;

  constructor(
    @Inject(STORE_NODE_OPTIONS) private readonly options: Pick<StoreNodeOptions, 'configuration' | 'log'>,
    @Inject(CLUSTER_AGENT.store) private readonly agent: StoreAgent | null,
    @Inject(RUNNING_NODE) private readonly running: Pick<CreatedNode, 'node' | 'purges' | 'tenants'>,
    @Optional() @Inject(LiveSettings) private readonly local?: LiveSettings,
  ) {}

  onModuleInit(): void {
    const { agent, local } = this;
    if (agent === null) return;
    if (local !== undefined) return this.#follow(local, agent);
    // All nodes ask the same gateways, so a response that this release cannot use must not stop a node.
    const ask = (): void => void this.#ask(agent).catch(() => this.#failures++);
    this.#cancel = repeat(pollTimers(agent.clock, IDLE_ASK_EVERY_MS), () => ASK_EVERY_MS, ask);
  }

  onModuleDestroy(): void {
    this.#cancel();
  }

  /** The periodic read finds a change that was concurrent with another, and so did not raise the version. */
  #follow(local: LiveSettings, { clock }: StoreAgent): void {
    const hints$ = local.versions$.pipe(
      map(() => true),
      startWith(true),
    );
    const following = readOnHints({ hints$, clock, pollMs: ASK_EVERY_MS }, () => {
      if (local.version !== null) this.#apply(describeSettings(local.changes, local.own, new Set()));
      return EMPTY;
    }).subscribe();
    this.#cancel = () => following.unsubscribe();
  }

  /**
   * Asks a few gateways in turn, so that a gateway that is down or behind delays a change by only one round. If the cluster has
   * more gateways, each failure selects a different set.
   */
  async #ask(agent: StoreAgent): Promise<void> {
    const gateways = agent.processes().filter(({ role, address }) => role === 'gateway' && address !== null);
    if (gateways.length === 0) return;
    const asked =
      gateways.length <= GATEWAYS_ASKED
        ? gateways
        : neighborsOf(`${agent.options.name}/${this.#failures}`, gateways, GATEWAYS_ASKED);
    const { name } = asked[this.#rotation++ % asked.length]!;
    const response = await agent.call(name, SETTINGS);
    if (response.version == null || response.version < this.#version) return;
    this.#apply(response.settings);
    this.#version = response.version;
  }

  #apply(settings: readonly DescribedSetting[]): void {
    this.#applyLogLevel(settings);
    this.#applyLimits(settings);
    this.running.tenants.setLimits(applicationLimitsOf(settings));
  }

  #applyLimits(settings: readonly DescribedSetting[]): void {
    const textOf = (wanted: string): string => settings.find(({ name }) => name === wanted)?.value ?? '';
    const [bytesPerSecond, withinMs] = [byteRate.read(textOf('rebuild-rate')), purgeLimit.read(textOf('purge-within'))];
    if (bytesPerSecond !== undefined) this.running.node.setRebuildRate(bytesPerSecond);
    if (withinMs !== undefined) this.running.purges.setLimit(withinMs);
  }

  #applyLogLevel(settings: readonly DescribedSetting[]): void {
    const { log, configuration } = this.options;
    const changed = settings.find((setting) => setting.name === 'log-level' && setting.from === 'changed');
    const level = changed?.value ?? configuration.logLevel;
    if (level === log.level) return;
    // Child loggers inherit the level from this logger.
    log.level = level;
    log.info({ logLevel: level }, 'log level changed');
  }
}
