/** Keeps pull rounds running with every linked region, and the watermarks up to date. Without links, it runs no timer. */
import { repeat, type Cancel } from '@app/time';
import type { RoundReport } from '../../ports/transport.js';
import type { SendToPeer } from '../ask-peer.js';
import type { LinkedRegion } from './linked-region.js';
import { PullRounds, type PullRoundsPorts, type RoundStats } from './pull-rounds.js';
import { Watermarks } from './watermarks.js';

export interface RegionPullsPorts extends PullRoundsPorts {
  readonly send: SendToPeer;
}

export interface PullStats extends RoundStats {
  /** This region has everything that the linked region acknowledged before this time, in Unix milliseconds. Null if unknown. */
  readonly watermarkMs: number | null;
  /** How much of the linked region this region has copied, from 0 to 1. It is 1 exactly when the watermark exists. */
  readonly progress: number;
}

const CHECK_EVERY_MS = 500;

export class RegionPulls {
  readonly watermarks: Watermarks;
  readonly #rounds = new Map<LinkedRegion, PullRounds>();
  #cancelChecks: Cancel | null = null;

  constructor(private readonly ports: RegionPullsPorts) {
    const { links } = ports;
    this.watermarks = new Watermarks({ ...ports, ownReports: () => this.reports() });
    links.onChange(() => this.#follow(links.all));
    this.#follow(links.all);
  }

  reports(): RoundReport[] {
    return [...this.#rounds.values()].map((rounds) => rounds.report());
  }

  stats(region: LinkedRegion): PullStats {
    const { watermarks } = this;
    const { clusterId } = region;
    return {
      watermarkMs: watermarks.of(clusterId),
      progress: watermarks.progress(clusterId),
      ...this.#rounds.get(region)!.stats(),
    };
  }

  stop(): void {
    this.#cancelChecks?.();
    this.watermarks.stop();
    for (const rounds of this.#rounds.values()) rounds.stop();
  }

  #follow(regions: readonly LinkedRegion[]): void {
    for (const [region, rounds] of this.#rounds) {
      if (regions.includes(region)) rounds.epochChanged();
      else if (this.#rounds.delete(region)) rounds.stop();
    }
    for (const region of regions) if (!this.#rounds.has(region)) this.#rounds.set(region, new PullRounds(this.ports, region));
    this.#forgetUnlinked();
    if (regions.length > 0) {
      this.#cancelChecks ??= repeat(
        this.ports.clock,
        () => CHECK_EVERY_MS,
        () => this.#check(),
      );
    } else {
      this.#cancelChecks?.();
      this.#cancelChecks = null;
    }
  }

  #check(): void {
    this.#forgetUnlinked();
    this.watermarks.poll();
    for (const rounds of this.#rounds.values()) rounds.check();
  }

  #forgetUnlinked(): void {
    this.ports.roundTimes.keepOnly(this.ports.links.all.map(({ clusterId }) => clusterId));
  }
}
