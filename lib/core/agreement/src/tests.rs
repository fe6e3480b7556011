//! Logs are written with one word for each offset: `a1` gives the key `a` the value `1`, `a` deletes it, `.` is a gap, and
//! a leading `_` is an offset that retention has deleted.

use ottla_vocabulary::{Offset, ProducerId};

use super::Difference::{Changed, Extra, Missing, Repeated};
use super::*;

fn record(word: &str) -> NewRecord {
    let (key, value) = word.split_at(1);
    NewRecord { key: Some(key.into()), value: (!value.is_empty()).then(|| value.into()), ..Default::default() }
}

fn view(log: &str) -> View {
    let words = (0..).zip(log.split(' ')).filter(|(_, word)| !matches!(*word, "." | "_"));
    View {
        range: Offset(log.matches('_').count() as i64)..Offset(log.split(' ').count() as i64),
        records: words.map(|(offset, word)| (Offset(offset), record(word))).collect(),
    }
}

fn key(expected: Option<i64>, found: Option<i64>) -> Result<(), Difference> {
    Err(Difference::Key { key: b"a".into(), expected: expected.map(Offset), found: found.map(Offset) })
}

#[test]
fn a_copy_has_the_records_or_the_last_values_of_the_model() {
    for (model, copy, law, verdict) in [
        ("_ a1 . a2", "b1 a1 . a2 c1", Law::Records, Ok(())),
        ("a1 a2", "_ a2", Law::Records, Err(Missing(Offset(0)))),
        ("a1 a2", "a1", Law::Records, Err(Missing(Offset(1)))),
        (". a2 a3", "a1 . a3", Law::Records, Err(Extra(Offset(0)))),
        ("a1 a2 b1 b", ". a2 . .", Law::LastValues, Ok(())),
        ("a1 b1", ". b1 a2", Law::LastValues, Ok(())),
        ("a1 a2", "a3 a2", Law::LastValues, Err(Changed(Offset(0)))),
        (". a2", "a1 a2", Law::LastValues, Err(Extra(Offset(0)))),
        ("a1 a", "a1 .", Law::LastValues, key(None, Some(0))),
        ("a1 a2", "a1", Law::LastValues, key(Some(1), Some(0))),
        ("a1 b1", ". b1", Law::LastValues, key(Some(0), None)),
    ] {
        assert_eq!(view(model).check(&view(copy), law), verdict, "{model} | {copy}");
    }
}

#[test]
fn two_copies_are_compared_where_they_overlap() {
    assert_eq!(view("a1 a2").compare(&view("_ a2 a3"), Law::Records), Ok(()));
    assert_eq!(view(". . b2 a").compare(&view("a1 b1 b2"), Law::LastValues), Ok(()));
    assert_eq!(view(". . b2").compare(&view("a1 . b2"), Law::LastValues), key(None, Some(0)));
}

#[test]
fn a_mirror_may_repeat_records_but_skips_none() {
    for (copy, law, delivery, verdict) in [
        ("a1 b1 a2", Law::Records, Delivery::ExactlyOnce, Ok(())),
        ("a1 b1 a1 b1 a2", Law::Records, Delivery::AtLeastOnce, Ok(())),
        ("a1 b1 a1 b1 a2", Law::Records, Delivery::ExactlyOnce, Err(Repeated(Offset(2)))),
        ("a1 a2 b1 a2", Law::Records, Delivery::AtLeastOnce, Err(Missing(Offset(2)))),
        ("a1 b1", Law::Records, Delivery::AtLeastOnce, Err(Missing(Offset(3)))),
        ("a1 c1", Law::Records, Delivery::AtLeastOnce, Err(Extra(Offset(1)))),
        ("b1 a2", Law::LastValues, Delivery::ExactlyOnce, Ok(())),
        ("b1 a2 a1", Law::LastValues, Delivery::AtLeastOnce, key(Some(3), Some(2))),
    ] {
        assert_eq!(view("a1 . b1 a2").check_mirror(&view(copy), law, delivery), verdict, "{copy}");
    }
}

#[test]
fn the_model_ends_at_the_first_open_transaction_and_hides_aborted_ones() {
    let mut history = History::default();
    for (offset, word, producer) in [(0, "a1", Some(1)), (1, "a2", Some(2)), (2, "b1", None)] {
        history.on_written(Offset(offset), record(word), producer.map(ProducerId));
    }
    history.on_ended(ProducerId(1), true);
    assert_eq!(history.view(Offset(0)).range, Offset(0)..Offset(1));
    history.on_ended(ProducerId(2), false);
    assert_eq!(history.view(Offset(0)), view("a1 . b1"));
}
