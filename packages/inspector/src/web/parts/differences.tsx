/** What is other than before: place by place, the former value and the one that took its place. */
import { asItIs, changesBetween } from '../../changes.ts';
import type { Change, Json } from '../../feed-format.ts';

const longest = 90;

function say(value: unknown): string {
  const text = value === undefined ? 'nothing' : typeof value === 'string' ? value : JSON.stringify(value);
  return text.length <= longest ? text : `${text.slice(0, longest)}…`;
}

function at(value: unknown, path: Change[0]): unknown {
  return path.reduce<unknown>(
    (inner, key) => (typeof inner === 'object' && inner !== null ? (inner as Record<string | number, unknown>)[key] : undefined),
    value,
  );
}

export function Differences({
  before,
  after,
  most = 40,
}: {
  readonly before: Json | undefined;
  readonly after: Json | undefined;
  readonly most?: number;
}) {
  const changes = changesBetween(before ?? {}, after ?? {}, asItIs);
  if (changes.length === 0) return <p className="quiet">No differences.</p>;
  return (
    <dl className="differences">
      {changes.slice(0, most).map(([path, value]) => (
        <div key={path.join('.')}>
          <dt>{path.length === 0 ? 'all' : path.join(' › ')}</dt>
          <dd>
            <del>{say(at(before, path))}</del> → <ins>{say(value)}</ins>
          </dd>
        </div>
      ))}
      {changes.length > most && <dd className="quiet">and {changes.length - most} more</dd>}
    </dl>
  );
}
