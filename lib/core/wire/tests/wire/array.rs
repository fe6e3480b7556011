//! Arrays in a frame and in memory.

use ottla_wire::{Array, Budget, Form, Reader, WireError};

const RIGID: Form = Form { version: 0, flexible: false };

#[test]
fn an_array_in_the_frame_equals_one_in_memory() {
    let bytes = [0, 0, 0, 2, 0, 7, 255, 255];
    let array: Array<'_, i16> = Reader::new(&bytes).array(RIGID).unwrap();
    assert_eq!(array, Array::from(vec![7, -1]));
    assert_ne!(array, Array::from(vec![7]));
    assert_eq!(array.iter().len(), 2);
    assert_eq!(format!("{array:?}"), "[7, -1]");
}

#[test]
fn collecting_beyond_the_budget_is_refused_before_it_allocates() {
    let array = Array::from(vec![1i64; 100]);
    assert_eq!(array.collect(&mut Budget::of(799)), Err(WireError::Budget { wanted: 800, left: 799 }));
    let mut budget = Budget::of(1000);
    assert_eq!(array.collect(&mut budget).unwrap().len(), 100);
    assert_eq!(budget.left(), 200);
}
