/**
 * Pure functions on Calico's IPAM blocks: allocating and releasing addresses, with values as Calico 3.31 writes them. An ordinal is an
 * address's offset in its block. Sequence numbers have 64 bits, so they are `bigint`.
 */
import { formatAddress as toAddress, isWithin, toNumber } from '../../util/ipv4.ts';

export { isWithin, toAddress, toNumber };

export interface Attribute {
  readonly handle_id: string;
  readonly secondary: Readonly<Record<string, string>>;
}

export interface Block {
  readonly cidr: string;
  readonly affinity: string;
  /** For each ordinal, its index in `attributes`; `null` if it is free. */
  readonly allocations: readonly (number | null)[];
  /** Free ordinals; the one that was released longest ago is used first. */
  readonly unallocated: readonly number[];
  readonly attributes: readonly Attribute[];
  readonly sequenceNumber: bigint;
  readonly sequenceNumberForAllocation: Readonly<Record<string, bigint>>;
  readonly deleted: boolean;
}

/** Parses JSON, with integers beyond the safe range as `bigint`. `stringifyExact` is the inverse. */
export function parseExact(text: string): unknown {
  return JSON.parse(text, (_key, value: unknown, { source = '' }) =>
    typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value,
  );
}

export function stringifyExact(value: unknown): string {
  return JSON.stringify(value, (_key, item: unknown) => (typeof item === 'bigint' ? JSON.rawJSON(item.toString()) : item));
}

export function parseBlock(text: string): Block {
  const raw = parseExact(text) as Block & {
    sequenceNumber: bigint | number;
    sequenceNumberForAllocation?: Record<string, bigint | number>;
  };
  return {
    ...raw,
    sequenceNumber: BigInt(raw.sequenceNumber),
    sequenceNumberForAllocation: Object.fromEntries(
      Object.entries(raw.sequenceNumberForAllocation ?? {}).map(([ordinal, number]) => [ordinal, BigInt(number)]),
    ),
  };
}

export function emptyBlock(cidr: string, node: string, sequenceNumber: bigint): Block {
  const size = blockSize(cidr);
  return {
    cidr,
    affinity: `host:${node}`,
    allocations: Array.from({ length: size }, () => null),
    unallocated: Array.from({ length: size }, (_, ordinal) => ordinal),
    attributes: [],
    sequenceNumber,
    sequenceNumberForAllocation: {},
    deleted: false,
  };
}

/** Allocates `ordinal`, or the next free one, to a handle. Returns `null` if it is taken or the block is full. */
export function assign(block: Block, attribute: Attribute, ordinal: number | null): { block: Block; ordinal: number } | null {
  const chosen = ordinal ?? block.unallocated[0];
  if (chosen === undefined || !block.unallocated.includes(chosen)) return null;
  const known = block.attributes.findIndex((candidate) => candidate.handle_id === attribute.handle_id);
  const index = known < 0 ? block.attributes.length : known;
  return {
    ordinal: chosen,
    block: {
      ...block,
      allocations: block.allocations.map((held, k) => (k === chosen ? index : held)),
      unallocated: block.unallocated.filter((free) => free !== chosen),
      attributes: known < 0 ? [...block.attributes, attribute] : block.attributes,
      sequenceNumberForAllocation: { ...block.sequenceNumberForAllocation, [String(chosen)]: block.sequenceNumber },
      sequenceNumber: block.sequenceNumber + 1n,
    },
  };
}

/** Releases all of a handle's addresses in the block. They go to the end of the free list. */
export function release(block: Block, handleId: string): { block: Block; released: readonly number[] } {
  const gone = block.attributes.findIndex((attribute) => attribute.handle_id === handleId);
  if (gone < 0) return { block, released: [] };
  const released = block.allocations.flatMap((held, ordinal) => (held === gone ? [ordinal] : []));
  return {
    released,
    block: {
      ...block,
      allocations: block.allocations.map((held) => (held === null || held === gone ? null : held > gone ? held - 1 : held)),
      unallocated: [...block.unallocated, ...released],
      attributes: block.attributes.filter((_, k) => k !== gone),
      sequenceNumber: block.sequenceNumber + 1n,
    },
  };
}

function blockSize(cidr: string): number {
  return 2 ** (32 - Number(cidr.split('/')[1] ?? '32'));
}

export function addressOf(cidr: string, ordinal: number): string {
  return toAddress(toNumber(cidr.split('/')[0] ?? '') + ordinal);
}

/**
 * The routes to a block's addresses: one for the block to its owning agent, and one for each address that another agent has borrowed.
 * `destination` is a CIDR or a single address.
 */
export function routesTo(block: Block): readonly { readonly destination: string; readonly node: string }[] {
  const owner = /^host:(.+)$/.exec(block.affinity)?.[1];
  const borrowed = block.allocations.flatMap((held, ordinal) => {
    const node = held === null ? undefined : block.attributes[held]?.secondary?.['node'];
    return node === undefined || node === owner ? [] : [{ destination: addressOf(block.cidr, ordinal), node }];
  });
  return owner === undefined ? borrowed : [{ destination: block.cidr, node: owner }, ...borrowed];
}

/** Whether two CIDRs overlap. Their host bits need not be zero. */
export function overlap(one: string, other: string): boolean {
  const bits = Math.min(Number(one.split('/')[1]), Number(other.split('/')[1]));
  return blockOf(one.split('/')[0] ?? '', bits) === blockOf(other.split('/')[0] ?? '', bits);
}

/** The CIDR with prefix length `bits` that contains the address. */
export function blockOf(address: string, bits: number): string {
  const size = 2 ** (32 - bits);
  return `${toAddress(Math.floor(toNumber(address) / size) * size)}/${bits}`;
}

/** Yields all blocks of a pool, rotated by `start` so that agents try different blocks first. Yields none if a block exceeds the pool. */
export function* blocksOf(pool: string, bits: number, start: number): Generator<string> {
  const size = 2 ** (32 - bits);
  const count = Math.floor(blockSize(pool) / size);
  const base = toNumber(pool.split('/')[0] ?? '');
  for (let k = 0; k < count; k += 1) yield `${toAddress(base + ((start + k) % count) * size)}/${bits}`;
}
