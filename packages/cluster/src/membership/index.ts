export { Gathering, READY_MS, type ReadyOptions } from './gathering.ts';
export { type MemberChange, Members, type MembersOptions, type MemberView, PACE } from './members.ts';
export { checkedPackets, type PacketSeal } from './packet-seal.ts';
export { type PacketContext, packetsOf } from './packets.ts';
export { Suspicions } from './suspicions.ts';
