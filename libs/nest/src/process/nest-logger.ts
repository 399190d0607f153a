import type { LoggerService } from '@nestjs/common';
import type { Level, Logger } from 'pino';

/** The logger contexts in which Nest reports each step of a normal startup. */
const STARTUP = /^(?:NestFactory|InstanceLoader|RoutesResolver|RouterExplorer|NestApplication|NestMicroservice)$/;
const STACK = /\n\s+at /;

/** Writes the lines of Nest's `Logger` to the gateway's log. */
export class NestLogger implements LoggerService {
  constructor(private readonly logger: Logger) {}

  readonly verbose = this.#at('trace');
  readonly debug = this.#at('debug');
  readonly log = this.#at('info');
  readonly warn = this.#at('warn');
  readonly error = this.#at('error');
  readonly fatal = this.#at('fatal');

  /** Nest passes the message, then any values such as a stack trace or an object of fields, and finally the logger's context. */
  #at(level: Level): (...parts: unknown[]) => void {
    return (...parts) => {
      const last = parts.at(-1);
      const context = parts.length > 1 && typeof last === 'string' && !STACK.test(last) ? (parts.pop() as string) : undefined;
      const fields: Record<string, unknown> = { context };
      const texts: string[] = [];
      for (const part of parts) {
        if (part instanceof Error) fields['err'] = part;
        else if (typeof part === 'object') Object.assign(fields, part);
        else if (typeof part === 'string' && STACK.test(part)) fields['stack'] = part;
        else if (part !== undefined) texts.push(`${part as string}`);
      }
      const message = texts.length === 0 ? (fields['err'] as Error | undefined)?.message : texts.join(' ');
      this.logger[level === 'info' && STARTUP.test(context ?? '') ? 'trace' : level](fields, message);
    };
  }
}
