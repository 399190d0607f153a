import { Injectable, type PipeTransform } from '@nestjs/common';
import { StoreNode } from '../node/store-node.js';
import { ofKnownTable } from '../server/requested-table.js';

/** Rejects a request with STORE_TABLE_UNKNOWN if this node lacks its table. */
@Injectable()
export class KnownTablePipe implements PipeTransform {
  constructor(private readonly node: StoreNode) {}

  transform(request: unknown): unknown {
    return ofKnownTable(this.node, request);
  }
}
