/** The storage of a share, as one host sees it. A mode supervises its services, and calls the methods in the order given here. */
import type { Obstacle } from '../domain/monitoring/obstacle.ts';

export interface StorageService {
  readonly name: string;
  readonly description: string;
  /** The supervisor restarts it whenever it exits. */
  readonly command: readonly string[];
  /** It must also restart when one of these texts changes. */
  readonly restartOn: readonly string[];
}

export interface Replica {
  readonly isOnline: boolean;
  /** About how many of the objects that this replica coordinates lack a copy. */
  readonly pendingHeals: number;
}

export interface Space {
  readonly totalBytes: number;
  readonly freeBytes: number;
}

type Report = (change: string) => void;

export interface Storage {
  /** To be written with mode 600, before anything else. */
  readonly files: readonly { readonly path: string; readonly content: string }[];
  /** The programs that store the files, if this host has a replica. */
  readonly servers: readonly StorageService[];
  /** The program that keeps the share mounted. */
  readonly mount: StorageService;
  /** Call it on one remaining host with a replica, before a removed host's successor calls `create`. Idempotent. */
  removeDeparted(): Promise<void>;
  /** Creates what this host lacks. Idempotent. It may wait for the same call on other hosts. @param start starts one of `servers` */
  create(start: (service: string) => Promise<void>, report: Report): Promise<void>;
  /** Call it on one host with a replica, once the servers have started everywhere. Idempotent. */
  configure(report: Report): Promise<void>;
  /** `null` if this host has none. Takes at most two seconds, even without a quorum. */
  replica(): Promise<Replica | null>;
  /** `null` if it is unknown, or not Regent's to watch. */
  space(): Space | null;
  /** Resolves to `null` if any host may stop, or with `leaving`, if that host may be lost for good. */
  problem(leaving?: string): Promise<Obstacle | null>;
}
