/** Parses server-sent events. Source: the HTML standard, 9.2.6. */
export interface StreamedEvent {
  readonly event: string;
  readonly data: string;
  /** Undefined if the event has none, so that the last one still counts. */
  readonly id: string | undefined;
}

export interface ParsedText {
  readonly events: readonly StreamedEvent[];
  /** The pause before a reconnect, ms, if the text has one. */
  readonly retryMs: number | null;
  /** Whether more of an event is on its way. */
  readonly isPartial: boolean;
}

/** Returns a function that takes the text in pieces of any size and returns what is complete. */
export function eventParser(): (text: string) => ParsedText {
  let rest = '';
  let fields: Record<string, string> = {};
  return (text) => {
    rest += text;
    const events: StreamedEvent[] = [];
    let retryMs: number | null = null;
    // A long list comes in many pieces. Splitting it again with each one would take a TV seconds.
    if (!/[\r\n]/.test(text)) return { events, retryMs, isPartial: true };
    // A line may end with \r\n, whose \n may still be on its way.
    const lines = rest.split(/\r\n|\n|\r(?!$)/);
    rest = lines.pop()!;
    for (const line of lines) {
      const [, name = '', value = ''] = /^([^:]*):? ?([^]*)$/.exec(line)!;
      if (line === '') {
        if (fields['data'] !== undefined)
          events.push({ event: fields['event'] || 'message', data: fields['data'], id: fields['id'] });
        fields = {};
      } else if (name === 'retry') retryMs = Number(value) || null;
      else fields[name] = name === 'data' && fields['data'] !== undefined ? `${fields['data']}\n${value}` : value;
    }
    return { events, retryMs, isPartial: rest !== '' };
  };
}
