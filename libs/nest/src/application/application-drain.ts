/**
 * Prepares an existing application for its shutdown, like the first step of a gateway's drain (drain.ts), and ends the streams of
 * its lists. Nest then closes the server, because the application may have long requests that a gateway's timeout would cut.
 */
import { type BeforeApplicationShutdown, Inject, Injectable, type OnModuleInit } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { Drain } from '../http/drain.js';
import { type Placement, PLACEMENT } from './placement.js';

@Injectable()
export class ApplicationDrain implements OnModuleInit, BeforeApplicationShutdown {
  constructor(
    @Inject(PLACEMENT) private readonly placement: Placement,
    private readonly drain: Drain,
    private readonly adapterHost: HttpAdapterHost,
  ) {}

  /** Nest awaits the adapter's `beforeClose` before its first shutdown hook, so the last requests can still use every provider. */
  onModuleInit(): void {
    const adapter = this.adapterHost.httpAdapter as { beforeClose?(): unknown } | null;
    const beforeClose = adapter?.beforeClose?.bind(adapter);
    if (beforeClose) adapter!.beforeClose = () => this.#announce().then(beforeClose);
  }

  /** Early releases of Nest 11 have no `beforeClose`. */
  async beforeApplicationShutdown(): Promise<void> {
    await this.#announce();
    this.drain.endStreams();
  }

  async #announce(): Promise<void> {
    const noticeMs = this.placement.host?.drainNoticeMs;
    if (noticeMs && !this.drain.announced && this.adapterHost.httpAdapter?.getHttpServer()?.listening)
      await new Promise<void>((over) => this.drain.announce(noticeMs, over));
  }
}
