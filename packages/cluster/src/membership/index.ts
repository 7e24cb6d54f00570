export { MemberCountBarrier, type ReadyOptions } from './member-count-barrier.ts';
export { GOSSIP_DEFAULTS, type MemberChange, Members, type MembersOptions, type MemberView } from './members.ts';
export { checkedPackets, type PacketSeal } from './packet-seal.ts';
export { type PacketContext, packetsOf } from './packets.ts';
export { PeerFailureDetector } from './peer-failure-detector.ts';
