/** Parses server-sent events. Source: the HTML standard, 9.2.6. */
export interface StreamedEvent {
  readonly event: string;
  readonly data: string;
  /** Undefined if the event has no id, in which case the previous id still applies. */
  readonly id: string | undefined;
  /** Triptych's own field, which accompanies an id. It names the state of the list in the same way on every gateway. */
  readonly version?: string | undefined;
}

export interface ParsedText {
  readonly events: readonly StreamedEvent[];
  /** The reconnection delay, if the text specified one. */
  readonly retryMs: number | null;
  /** Whether the text ended in the middle of a line. */
  readonly isPartial: boolean;
  /** Whether the gateway has said that it cannot bring the stream up to date yet. */
  readonly isWaiting: boolean;
}

/** Returns a function that accepts chunks of any size, and returns the events that each chunk completes. */
export function eventParser(): (text: string) => ParsedText {
  let rest = '';
  let isWaiting = false;
  let fields: Record<string, string> = {};
  return (text) => {
    rest += text;
    const events: StreamedEvent[] = [];
    let retryMs: number | null = null;
    // A long list arrives in many chunks. Splitting the whole buffer for each chunk would take seconds on a TV.
    if (!/[\r\n]/.test(text)) return { events, retryMs, isPartial: true, isWaiting };
    // A trailing \r may be the first half of a \r\n, so it does not end a line yet.
    const lines = rest.split(/\r\n|\n|\r(?!$)/);
    rest = lines.pop()!;
    for (const line of lines) {
      const [, name = '', value = ''] = /^([^:]*):? ?([^]*)$/.exec(line)!;
      if (line === '') {
        if (fields['data'] !== undefined)
          events.push({
            event: fields['event'] || 'message',
            data: fields['data'],
            id: fields['id'],
            version: fields['version'],
          });
        // A comment is a field without a name.
        isWaiting = fields[''] === 'waiting';
        fields = {};
      } else if (name === 'retry') retryMs = Number(value) || null;
      else fields[name] = name === 'data' && fields['data'] !== undefined ? `${fields['data']}\n${value}` : value;
    }
    return { events, retryMs, isPartial: rest !== '', isWaiting };
  };
}
