//! Bounds in bytes on what a leader sends. The crate counts messages, however large their entries
//! are, and merges all that wait for a peer into one.

use std::collections::{BTreeMap, VecDeque};

use raft::eraftpb::{Message, MessageType};
use raft::{ProgressState, Raft, StateRole};

use crate::store::{size, Store};

/// One call reads no more of the log for peers once it has read this much.
const BURST_BYTES: u64 = 1 << 20;
/// A peer that has not acknowledged this much is sent no more.
const WINDOW_BYTES: u64 = 4 << 20;
/// From this size on, appends are not repeated with each heartbeat.
const LARGE_BYTES: u64 = 256 << 10;
/// Appends are merged only while less than this waits.
const MERGE_BYTES: u64 = 64 << 10;

/// The appends that a peer has not acknowledged.
#[derive(Default)]
struct Window {
    /// Last index and bytes of each.
    appends: VecDeque<(u64, u64)>,
    /// Until the newest one may count as lost.
    ticks_left: u64,
}

impl Window {
    fn bytes(&self) -> u64 {
        self.appends.iter().map(|(_, bytes)| bytes).sum()
    }

    fn busy(&self) -> bool {
        self.ticks_left > 0 && self.bytes() >= LARGE_BYTES
    }
}

pub struct Flow {
    batch_append: bool,
    patience_ticks: u64,
    windows: BTreeMap<u64, Window>,
}

fn entry_bytes(message: &Message) -> u64 {
    message.entries.iter().map(size).sum()
}

impl Flow {
    pub fn new(batch_append: bool, patience_ticks: u64) -> Flow {
        Flow {
            batch_append,
            patience_ticks,
            windows: BTreeMap::new(),
        }
    }

    pub fn tick(&mut self) {
        for window in self.windows.values_mut() {
            window.ticks_left = window.ticks_left.saturating_sub(1);
        }
    }

    pub fn on_sent(&mut self, message: &Message) {
        let Some(last) = message.entries.last() else {
            return;
        };
        let window = self.windows.entry(message.to).or_default();
        // Entries that are sent again count once.
        window.appends.retain(|(index, _)| *index <= message.index);
        window.appends.push_back((last.index, entry_bytes(message)));
        window.ticks_left = self.patience_ticks;
    }

    pub fn before_step(&self, message: &Message, raft: &mut Raft<Store>) {
        // A peer that is behind gets several full appends for one answer.
        let last = raft.raft_log.last_index();
        let progress = raft.prs().get(message.from);
        if progress.is_some_and(|x| x.next_idx <= last) {
            raft.set_batch_append(false);
        }
        // Heartbeats overtake large appends, so an answer to one is no sign that these got lost.
        if message.get_msg_type() == MessageType::MsgHeartbeatResponse
            && self.windows.get(&message.from).is_some_and(Window::busy)
        {
            raft.store().allow_sending(0);
        }
    }

    /// Sets the limits for the next call of the crate.
    pub fn limit(&mut self, raft: &mut Raft<Store>) {
        if raft.state != StateRole::Leader {
            raft.store().allow_sending(BURST_BYTES);
            self.windows.clear();
            return;
        }
        let queued: u64 = raft.msgs.iter().map(entry_bytes).sum();
        // Entries that no ready has taken yet are not read from the store, so its budget misses them.
        let fresh: u64 = raft.raft_log.unstable_entries().iter().map(size).sum();
        raft.set_batch_append(self.batch_append && queued.max(fresh) < MERGE_BYTES);
        // Windows hear of messages only when a ready takes them.
        let room = (4 * WINDOW_BYTES).saturating_sub(queued);
        raft.store().allow_sending(room.min(BURST_BYTES));
        self.windows.retain(|peer, window| {
            let Some(progress) = raft.mut_prs().get_mut(*peer) else {
                return false;
            };
            let matched = progress.matched;
            window.appends.retain(|(index, _)| *index > matched);
            let sent = progress.next_idx - 1;
            match progress.state {
                ProgressState::Probe if window.busy() => progress.pause(),
                ProgressState::Replicate if sent > matched && window.bytes() >= WINDOW_BYTES => {
                    // The crate frees these slots when `sent` is acknowledged.
                    while !progress.ins.full() {
                        progress.ins.add(sent);
                    }
                }
                _ => {}
            }
            true
        });
    }
}
